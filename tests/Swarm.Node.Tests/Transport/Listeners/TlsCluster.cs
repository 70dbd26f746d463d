// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>A cluster's CA, credentials and servers. Each server method returns the caller's identity.</summary>
internal sealed class TlsCluster
{
    public const string Id = "cluster1";

    private static readonly Marshaller<byte[]> Raw = Marshallers.Create(static (byte[] b) => b, static b => b);

    public TlsCluster() => Ca = ClusterCa.Create(CertificateIssuer.Default, DateTimeOffset.UtcNow.AddDays(-10));

    public ClusterCa Ca { get; }

    public NodeCredentialsSource Manager
    {
        get => field ??= new(Issue("manager1", NodeRole.Manager));
    }

    public NodeCredentials Issue(string id, NodeRole role, string organization = Id, DateTimeOffset? now = null) =>
        Ca.IssueCredentials(id, role, organization, TimeSpan.FromDays(1), now ?? DateTimeOffset.UtcNow);

    public ClientCredentials IssueClient(string id, bool isReadOnly = false, string organization = Id, DateTimeOffset? now = null) =>
        Ca.IssueClientCredentials(id, isReadOnly, organization, TimeSpan.FromDays(1), now ?? DateTimeOffset.UtcNow);

    /// <summary>Creates an attacker's credentials, which trust this cluster but have a certificate from another CA.</summary>
    public NodeCredentials Foreign(ClusterCa other, string id, NodeRole role)
    {
        NodeCredentials theirs = other.IssueCredentials(id, role, Id, TimeSpan.FromDays(1), DateTimeOffset.UtcNow);
        return theirs.WithRoot(CertificateIssuer.Default, Ca.CertificatePem);
    }

    /// <summary>Creates a CA whose root has the same subject and dates, but a different key.</summary>
    public ClusterCa Rogue()
    {
        using X509Certificate2 real = PemCertificates.Read(Ca.CertificatePem)[0];
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(real.SubjectName, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));

        // Copy the key identifier too, so that only the signature is different.
        request.CertificateExtensions.Add(real.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Single());
        using X509Certificate2 root = request.CreateSelfSigned(real.NotBefore, real.NotAfter);
        return new ClusterCa(
            CertificateIssuer.Default,
            new CertificateKeyPair(
                ByteString.CopyFromUtf8(root.ExportCertificatePem() + "\n"),
                ByteString.CopyFromUtf8(key.ExportPkcs8PrivateKeyPem() + "\n")
            )
        );
    }

    internal static FeatureRoles Roles { get; } = new([.. SwarmManager.DefaultFeatures, new JobsFeature()]);

    /// <summary>Creates a service for each service definition in the API. Each method returns the caller's role, ID and address.</summary>
    public static IReadOnlyList<ServerServiceDefinition> Services(Func<string, bool>? desired = null)
    {
        ServerServiceDefinition.Builder builder = ServerServiceDefinition.CreateBuilder();
        foreach (string method in Roles.All.Keys.Where(desired ?? (static _ => true)))
        {
            builder.AddMethod(
                MethodOf(method),
                async (IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> responses, ServerCallContext context) =>
                {
                    ICallerIdentity caller = context.GetCaller();
                    string text = $"{caller.Role}|{caller.NodeId}|{caller.IsLocal}|{caller.ForwardedBy}|{caller.RemoteAddress}";
                    await responses.WriteAsync(System.Text.Encoding.UTF8.GetBytes(text));
                }
            );
        }

        return [builder.Build()];
    }

    /// <summary>Calls a method with an empty message. Returns the caller's identity as the server sees it.</summary>
    public static async Task<string> CallAsync(IRpcConnection connection, string method, Metadata? headers = null)
    {
        var options = new CallOptions(headers, DateTime.UtcNow + TestLimits.Hang, TestContext.Current.CancellationToken);
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(MethodOf(method), null, options);
        try
        {
            await call.RequestStream.WriteAsync([]);
            await call.RequestStream.CompleteAsync();
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException or IOException)
        {
            // The server may have rejected the call or the connection before it read the message. The response contains the error.
        }

        return await call.ResponseStream.MoveNext(TestContext.Current.CancellationToken)
            ? System.Text.Encoding.UTF8.GetString(call.ResponseStream.Current)
            : throw new InvalidOperationException("no answer");
    }

    internal static IReadOnlyList<string> VitalFeatureMethods { get; } =
    [.. new JobsFeature().Declared.Methods.Where(static m => m.Value.IsCritical).Select(static m => m.Key)];

    public async Task<RpcServer> ServeAsync(
        Action<RpcServerOptions>? set = null,
        NodeCredentialsSource? credentials = null,
        ILoggerFactory? loggers = null
    )
    {
        var options = new RpcServerOptions
        {
            RemoteAddress = "127.0.0.1:0",
            RemoteServices = Services(),
            Roles = Roles.Of,
            CriticalFeatureMethods = VitalFeatureMethods,
            StopGracePeriod = TimeSpan.Zero,
            HandshakeTimeout = TestLimits.Hang,
        };
        set?.Invoke(options);
        var server = new RpcServer(options, credentials ?? Manager, loggers);
        await server.StartAsync(TestContext.Current.CancellationToken);
        return server;
    }

    public static IRpcConnection Connect(RpcServer server, RpcTrust trust, string serverName = SwarmRoleNames.Manager) =>
        new GrpcTransport(new RpcClientOptions { ConnectTimeout = TestLimits.Hang })
            .CreateConnector(trust)
            .Connect(server.RemoteEndPoint!.ToString(), serverName);

    /// <summary>Connects as a node does: critical methods use a link if the server permits it.</summary>
    public static IRpcConnection ConnectWithLinks(RpcServer server, RpcTrust trust) =>
        new LinkConnector(trust, new RpcClientOptions { ConnectTimeout = TestLimits.Hang }, new ThreadPoolMailboxFactory())
        {
            CriticalFeatureMethods = VitalFeatureMethods,
        }.Connect(server.RemoteEndPoint!.ToString(), SwarmRoleNames.Manager);

    /// <summary>Gets a method that passes its messages as raw bytes.</summary>
    public static Method<byte[], byte[]> MethodOf(string fullName)
    {
        string[] parts = fullName.Split('/');
        return new Method<byte[], byte[]>(MethodType.DuplexStreaming, parts[1], parts[2], Raw, Raw);
    }
}
