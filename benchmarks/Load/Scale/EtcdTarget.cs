// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Grpc.Net.Client;

namespace Load.Scale;

/// <summary>A three-member etcd cluster with default settings and mutual TLS for clients and peers.</summary>
internal sealed class EtcdTarget(string program) : IWriteTarget
{
    private static readonly ByteString Value = ByteString.CopyFromUtf8(new string('a', WriteComparison.ValueBytes));

    // Any has the same wire format as a key-value put request. The response is ignored.
    private static readonly Method<Any, byte[]> Put = new(
        MethodType.Unary,
        "etcdserverpb.KV",
        "Put",
        new Marshaller<Any>(static message => message.ToByteArray(), Any.Parser.ParseFrom),
        new Marshaller<byte[]>(static bytes => bytes, static bytes => bytes)
    );

    private readonly List<ServerProcess> _members = [];
    private GrpcChannel? _channel;
    private CallInvoker? _leader;

    public IEnumerable<Process> Processes => _members.Select(static member => member.Process);

    public async Task StartAsync(CancellationToken limit)
    {
        X509Certificate2 certificate = LoadChannels.CreateCertificate();
        string[] clients = Loopback.FindAddresses(3);
        string[] peers = Loopback.FindAddresses(3);
        string cluster = string.Join(',', peers.Select(static (peer, i) => $"m{i}=https://{peer}"));
        for (int i = 0; i < peers.Length; i++)
        {
            string folder = ServerProcess.CreateFolder($"etcd-{i}");
            string pem = Path.Combine(folder, "member.pem");
            string key = Path.Combine(folder, "member.key");
            await File.WriteAllTextAsync(pem, certificate.ExportCertificatePem(), limit);
            await File.WriteAllTextAsync(key, certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem(), limit);
            string arguments =
                $"--name m{i} --initial-cluster {cluster} --log-level warn --client-cert-auth --peer-client-cert-auth "
                + $"--listen-client-urls https://{clients[i]} --advertise-client-urls https://{clients[i]} "
                + $"--listen-peer-urls https://{peers[i]} --initial-advertise-peer-urls https://{peers[i]}";
            string[] files = [$"cert-file={pem}", $"key-file={key}", $"trusted-ca-file={pem}"];
            _members.Add(
                new ServerProcess(
                    program,
                    folder,
                    [
                        .. arguments.Split(' '),
                        $"--data-dir={folder}/state",
                        .. files.SelectMany(static f => (string[])["--" + f, "--peer-" + f]),
                    ]
                )
            );
        }

        int leader = await FindLeaderAsync(limit);
        _channel = LoadChannels.Open(
            IPEndPoint.Parse(clients[leader]),
            certificate: SslStreamCertificateContext.Create(certificate, null, offline: true)
        );
        _leader = _channel.CreateCallInvoker();

        async Task<int> FindLeaderAsync(CancellationToken cancellationToken)
        {
            using var http = new HttpClient(
                new SocketsHttpHandler
                {
                    UseProxy = false,
                    SslOptions = { ClientCertificates = [certificate], RemoteCertificateValidationCallback = static (_, _, _, _) => true },
                }
            );
            for (int i = 0; ; i = (i + 1) % clients.Length)
            {
                await Task.Delay(100, cancellationToken);
                _members.ForEach(static member => member.ThrowIfEnded());
                try
                {
                    string metrics = await http.GetStringAsync($"https://{clients[i]}/metrics", cancellationToken);
                    if (metrics.Contains("\netcd_server_is_leader 1", StringComparison.Ordinal))
                    {
                        return i;
                    }
                }
                catch (HttpRequestException)
                {
                    // The member is not accepting requests yet.
                }
            }
        }
    }

    public Task WriteAsync(int caller) =>
        _leader!.AsyncUnaryCall(Put, null, default, new Any { TypeUrl = $"value-{caller}", Value = Value }).ResponseAsync;

    public void Dispose()
    {
        _channel?.Dispose();
        _members.ForEach(static member => member.Dispose());
    }
}
