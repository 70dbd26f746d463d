// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Load.Scale;

/// <summary>A simulated node that makes the same calls as a real agent, with the same timeouts and retry delays.</summary>
/// <remarks>It always uses HTTP/2, like the agents of a large cluster beyond the first 256, which get a link.</remarks>
internal sealed class ThinNode : IDisposable
{
    private const int MaxBackoffSeconds = 8;

    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxHeartbeatWait = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan LateHeartbeat = TimeSpan.FromSeconds(1);

    private readonly NodeGroup _group;
    private readonly IPAddress _address;
    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly ByteString _signingRequest;
    private readonly CancellationTokenSource _killed = new();
    private string[] _managers;
    private string _manager = "";
    private string _sessionId = "";
    private long _joinStart;
    private long _openSince;
    private int _hasSlot;
    private bool _hasJoined;

    public ThinNode(int number, NodeGroup group)
    {
        Number = number;
        _group = group;
        _managers = group.Settings.Managers;
        Tasks = new ThinTasks(group);

        // Each node gets its own address, because managers enforce per-address limits and one address has only so many ports.
        _address = new IPAddress([127, (byte)(1 + (number / 62500)), (byte)(number / 250 % 250), (byte)(1 + (number % 250))]);
        _signingRequest = ByteString.CopyFromUtf8(
            new CertificateRequest("CN=node", _key, HashAlgorithmName.SHA256).CreateSigningRequestPem()
        );
    }

    public int Number { get; }

    public ThinTasks Tasks { get; }

    public bool HasSession { get; private set; }

    /// <summary>Gets whether a heartbeat is overdue on a session that the node keeps open.</summary>
    public bool IsLate { get; private set; }

    public bool IsDrained { get; set; }

    public bool IsKilled => _killed.IsCancellationRequested;

    private bool IsImpatient => _group.Settings.IsImpatient || _group.Settings.IsSwarmKit;

    public static string NameOf(int number) => $"node-{number}";

    /// <summary>Disconnects the node permanently, without notifying the manager.</summary>
    public void Dispose() => _killed.Cancel();

    public async Task RunAsync()
    {
        SslStreamCertificateContext? certificate = null;
        for (double backoff = 0; !IsKilled; )
        {
            // Unlike real nodes, these share CPUs, so too many concurrent handshakes would all time out.
            await _group.Slots.WaitAsync();
            _hasSlot = 1;
            try
            {
                certificate ??= await JoinAsync();
                await HoldSessionAsync(certificate, isRetry: backoff > 0);
            }
            catch (Exception e)
            {
                Status status = (e as RpcException)?.Status ?? new Status(StatusCode.Unknown, e.Message);
                _group.LastError = IsKilled ? _group.LastError : $"{NameOf(Number)}: {status.StatusCode}: {status.Detail}";
                if (
                    status.Detail.Contains("session invalid", StringComparison.Ordinal)
                    || status.Detail.Contains("not registered", StringComparison.Ordinal)
                )
                {
                    _sessionId = "";
                }

                double open = _openSince == 0 ? 0 : Stopwatch.GetElapsedTime(_openSince).TotalSeconds;
                bool hasWorked = open >= (status.StatusCode == StatusCode.DeadlineExceeded ? MaxBackoffSeconds : 1);
                backoff = Math.Min(0.1 + (hasWorked ? 0 : 2 * backoff), MaxBackoffSeconds);
            }

            ReleaseSlot();
            _openSince = 0;
            await Task.Delay(TimeSpan.FromSeconds(backoff * Random.Shared.NextDouble()));
        }
    }

    private static async Task DiscardAsync<T>(AsyncServerStreamingCall<T> call)
        where T : class
    {
        while (await call.ResponseStream.MoveNext()) { }
    }

    private static async Task FollowNodeStreamAsync(GrpcChannel channel, string sessionId)
    {
        using var call = new NodeStream.NodeStreamClient(channel).Follow();
        await call.RequestStream.WriteAsync(new() { Scaling = new() });
        await call.RequestStream.WriteAsync(new() { Networks = new() { SessionId = sessionId } });
        while (await call.ResponseStream.MoveNext())
        {
            if (call.ResponseStream.Current.Networks is { } changes)
            {
                await call.RequestStream.WriteAsync(new() { Networks = new() { Applied = changes.Number } });
            }
        }
    }

    // Reopens a stream with exponential backoff. Losing this stream does not close the session.
    private static async Task RepeatAsync(Func<Task> follow, CancellationToken closed)
    {
        for (int seconds = 1; ; seconds = Math.Min(2 * seconds, 16))
        {
            await follow().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(TimeSpan.FromSeconds(seconds), closed);
        }
    }

    private void ReleaseSlot()
    {
        if (Interlocked.Exchange(ref _hasSlot, 0) == 1)
        {
            _group.Slots.Release();
        }
    }

    private IPEndPoint PickManager(string except)
    {
        string[] others = _managers.Length > 1 ? [.. _managers.Where(manager => manager != except)] : _managers;
        return IPEndPoint.Parse(_manager = others[Random.Shared.Next(others.Length)]);
    }

    private async Task<SslStreamCertificateContext> JoinAsync()
    {
        _joinStart = _joinStart == 0 ? Stopwatch.GetTimestamp() : _joinStart;
        var limit = new CallOptions(deadline: DateTime.UtcNow + JoinLimit);
        IPEndPoint manager = PickManager(_manager);

        using GrpcChannel first = LoadChannels.Open(manager, _address);
        await new CA.CAClient(first).GetRootCACertificateAsync(new GetRootCACertificateRequest(), limit);

        // SwarmKit's nodes send their token over a second connection.
        using GrpcChannel channel = _group.Settings.IsSwarmKit ? LoadChannels.Open(manager, _address) : first;
        var authority = new NodeCA.NodeCAClient(channel);
        var issued = await authority.IssueNodeCertificateAsync(new() { Csr = _signingRequest, Token = _group.Settings.Token }, limit);
        NodeCertificateStatusResponse response;
        do
        {
            response = await authority.NodeCertificateStatusAsync(new() { NodeId = issued.NodeId }, limit);
        } while (response.Status.State == IssuanceStatus.Types.State.Pending);

        using var leaf = X509Certificate2.CreateFromPem(response.Certificate.Certificate_.ToStringUtf8());
        _manager = "";

        // A custom trust list keeps .NET from searching the machine's root store.
        return SslStreamCertificateContext.Create(
            leaf.CopyWithPrivateKey(_key),
            null,
            offline: true,
            SslCertificateTrust.CreateForX509Collection([])
        );
    }

    private async Task HoldSessionAsync(SslStreamCertificateContext certificate, bool isRetry)
    {
        // Disposing the channel cancels all its calls.
        using GrpcChannel channel = LoadChannels.Open(PickManager(_manager), _address, certificate, ReleaseSlot);
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(_killed.Token);
        var dispatcher = new Dispatcher.DispatcherClient(channel);
        using var opening = new CancellationTokenSource(CallLimit);
        if (isRetry && !IsImpatient)
        {
            await MtuProbe.SendAsync(channel.CreateCallInvoker(), DateTimeOffset.UtcNow + CallLimit, opening.Token);
        }

        var session = dispatcher.Session(new SessionRequest { Description = Describe(), SessionId = _sessionId }).ResponseStream;
        if (!await session.MoveNext().WaitAsync(opening.Token))
        {
            throw new IOException("the manager closed the session");
        }

        _sessionId = session.Current.SessionId;
        _openSince = Stopwatch.GetTimestamp();
        List<Task> parts =
        [
            FollowManagersAsync(session),
            SendHeartbeatsAsync(dispatcher, closed.Token),
            DiscardAsync(new LogBroker.LogBrokerClient(channel).ListenSubscriptions(new ListenSubscriptionsRequest())),
            FollowAssignmentsAsync(dispatcher, closed.Token),
            Tasks.ReportAsync(dispatcher, _sessionId, CallLimit, closed.Token),
        ];
        if (!_group.Settings.IsSwarmKit)
        {
            parts.Add(RepeatAsync(() => FollowNodeStreamAsync(channel, _sessionId), closed.Token));
        }

        Task ended = await Task.WhenAny(parts);
        await closed.CancelAsync();
        channel.Dispose();
        await Task.WhenAll(parts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        HasSession = false;
        await ended;
        throw new IOException("the manager closed a stream of the session");
    }

    private NodeDescription Describe() =>
        new()
        {
            Hostname = NameOf(Number),
            Platform = new Platform { Architecture = "x86_64", Os = "linux" },
            Resources = new Resources { NanoCpus = 8_000_000_000, MemoryBytes = 32L << 30 },
            TlsInfo = _group.Tls,
            Engine = new EngineDescription
            {
                Labels = { [NodeProcesses.VersionLabel] = NodeProcesses.CurrentVersion },
                Plugins =
                {
                    new PluginDescription { Type = RuntimeNames.PluginType, Name = RuntimeNames.Docker },
                    NetworkObjects.DescribeDriver("overlay"),
                },
            },
        };

    private async Task FollowManagersAsync(IAsyncStreamReader<SessionMessage> session)
    {
        do
        {
            _managers = session.Current.Managers.Count > 0 ? [.. session.Current.Managers.Select(manager => manager.Peer.Addr)] : _managers;
        } while (await session.MoveNext());
    }

    private async Task SendHeartbeatsAsync(Dispatcher.DispatcherClient dispatcher, CancellationToken closed)
    {
        var request = new HeartbeatRequest { SessionId = _sessionId };
        TimeSpan period = TimeSpan.Zero;
        for (long due = Stopwatch.GetTimestamp(); ; )
        {
            TimeSpan limit = period * 0.75 > CallLimit && !_group.Settings.IsSwarmKit ? period * 0.75 : CallLimit;
            long sent = Stopwatch.GetTimestamp();
            try
            {
                bool waits = _managers.Length == 1 && !IsImpatient;
                DateTime deadline = DateTime.UtcNow + (waits ? MaxHeartbeatWait : limit);
                Task<HeartbeatResponse> response = dispatcher
                    .HeartbeatAsync(request, deadline: deadline, cancellationToken: default)
                    .ResponseAsync;
                if (waits)
                {
                    await ((Task)response.WaitAsync(limit, CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    IsLate = !response.IsCompleted;
                }

                period = (await response).Period.ToTimeSpan();
            }
            finally
            {
                IsLate = false;
                if (Stopwatch.GetElapsedTime(due) > LateHeartbeat)
                {
                    _group.CountLateHeartbeat();
                }
            }

            _group.Record(Measured.Heartbeat, sent);
            due = Stopwatch.GetTimestamp() + (long)(period.TotalSeconds * Stopwatch.Frequency);
            await Task.Delay(period, closed);
        }
    }

    private async Task FollowAssignmentsAsync(Dispatcher.DispatcherClient dispatcher, CancellationToken closed)
    {
        using var call = dispatcher.Assignments(new AssignmentsRequest { SessionId = _sessionId }, cancellationToken: closed);
        while (await call.ResponseStream.MoveNext())
        {
            Tasks.Apply(call.ResponseStream.Current);
            if (!_hasJoined)
            {
                _group.Record(Measured.Join, _joinStart);
            }
            else if (!HasSession)
            {
                _group.CountReopenedSession();
            }

            _hasJoined = HasSession = true;
        }
    }
}
