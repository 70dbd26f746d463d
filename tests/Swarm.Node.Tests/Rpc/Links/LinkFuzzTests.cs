// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Links;

namespace Swarm.Rpc.Tests.Links;

public sealed class LinkFuzzTests
{
    [Fact]
    public Task Bytes_NeverCrashALink_NeverReachAForbiddenMethod_AndAllCallsEnd() =>
        Fuzzer.RunAsync(static () => Task.FromResult<IFuzzTarget>(new Target()));

    // The first byte is the chunk size in which the rest arrives. The input is fed to both a server and a client.
    private sealed class Target : IFuzzTarget
    {
        private const int MaxCalls = 2;

        private static readonly Marshaller<byte[]> Raw = Marshallers.Create(static (byte[] b) => b, static b => b);
        private static readonly Method<byte[], byte[]> Heartbeat = Create(MethodType.Unary, "docker.swarmkit.v1.Dispatcher", "Heartbeat");
        private static readonly Method<byte[], byte[]> Session = Create(
            MethodType.DuplexStreaming,
            "docker.swarmkit.v1.Dispatcher",
            "Session"
        );
        private static readonly Method<byte[], byte[]> ForManagers = Create(MethodType.Unary, "swarm.ext.v1.RaftLink", "Messages");
        private static readonly Method<byte[], byte[]> NotVital = Create(MethodType.Unary, "docker.swarmkit.v1.CA", "GetRootCACertificate");
        private static readonly PeerIdentity Worker = new(new("c1", SwarmRoleNames.Worker, "w1"), DateTimeOffset.MaxValue, "192.0.2.1:1");

        private readonly MethodTable _methods = new(RpcClientOptions.MaxReceiveSize, passesObjects: false);
        private readonly List<string> _problems = [];
        private int _openCalls;

        public Target()
        {
            var time = new FakeTimeProvider();
            NodeCredentials own = ClusterCa
                .Create(new SimulatedCertificateIssuer(new SeededRandom(1)), time.GetUtcNow())
                .IssueCredentials("m1", NodeRole.Manager, "c1", TimeSpan.FromDays(1), time.GetUtcNow());
            ServerServiceDefinition service = ServerServiceDefinition
                .CreateBuilder()
                .AddMethod(Heartbeat, static (request, _) => Task.FromResult(request))
                .AddMethod(Session, EchoAsync)
                .AddMethod(ForManagers, Forbidden)
                .AddMethod(NotVital, Forbidden)
                .Build();
            var authorizer = new CallerAuthorizer(new CallerRules(), new NodeCredentialsSource(own), time);
            _methods.AddAll([service], authorizer, NullLogger.Instance);
        }

        public IEnumerable<byte[]> Examples =>
            [
                [255, .. Start(1, Heartbeat), .. Frame(FrameType.Part, 1, [1]), .. Frame(FrameType.Message, 1, [2])],
                [0, .. Start(1, Session), .. Frame(FrameType.Message, 1, [1]), .. Frame(FrameType.Credit, 1, [0, 0, 0, 1])],
                [9, .. Start(1, Session), .. Frame(FrameType.Complete, 1, []), .. Frame(FrameType.Cancel, 1, [])],
                [
                    99,
                    .. Start(1, ForManagers),
                    .. Frame(FrameType.Message, 1, []),
                    .. Start(2, NotVital),
                    .. Frame(FrameType.Message, 2, []),
                ],
                [99, .. Enumerable.Range(1, 6).SelectMany(static number => Start((uint)number, Session))],
                [99, .. Greeting(0)],
                [3, .. Greeting(5), .. Frame(FrameType.Message, 1, [1]), .. End(FrameType.End, 1), .. Frame(FrameType.GoAway, 0, [])],
                [3, .. Greeting(5), .. End(FrameType.Headers, 2), .. Frame(FrameType.Message, 2, []), .. End(FrameType.End, 2)],
            ];

        public Task CheckAsync(byte[] input)
        {
            byte[][] parts = [.. input.Skip(1).Chunk(input.FirstOrDefault() + 1)];
            CheckServer(parts);
            CheckClient(parts);
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private static Method<byte[], byte[]> Create(MethodType type, string service, string name) => new(type, service, name, Raw, Raw);

        private static byte[] Frame(FrameType type, uint call, byte[] payload)
        {
            var output = new ArrayBufferWriter<byte>();
            LinkFrames.Write(output, type, call, payload);
            return output.WrittenSpan.ToArray();
        }

        private static byte[] Greeting(uint maxCalls) =>
            Frame(FrameType.Greeting, 0, new LinkHandshake { MaxCalls = maxCalls }.ToByteArray());

        private static byte[] Start(uint call, IMethod method)
        {
            Metadata forged = ForwardedIdentity.Write(new CallerIdentity(CallerRole.Manager, "m2", "c1"), "192.0.2.2:1");
            var start = new LinkCallStart
            {
                Method = method.FullName,
                TimeoutMs = call == 1 ? 500u : 0,
                Headers = { LinkFrames.ToHeaders(call == 1 ? forged : null) },
            };
            return Frame(FrameType.Start, call, start.ToByteArray());
        }

        private static byte[] End(FrameType type, uint call) =>
            Frame(type, call, new LinkCallStatus { Detail = "a", Headers = { new LinkHeader { Key = "b-bin" } } }.ToByteArray());

        private static void Feed(LinkEnd link, QueueMailbox mailbox, byte[][] parts)
        {
            link.Attach(new Wire());
            mailbox.Drain();
            foreach (byte[] part in parts)
            {
                mailbox.Post(() => link.Receive(part));
                mailbox.Drain();
                mailbox.Clock.Advance(TimeSpan.FromMilliseconds(100));
            }

            mailbox.Post(() => link.Close(new SwarmException(SwarmErrorCode.Unavailable, "the connection broke")));
            mailbox.Drain();
        }

        private static void CheckClient(byte[][] parts)
        {
            var mailbox = new QueueMailbox();
            var link = new ClientLink(mailbox, static () => throw new ObjectDisposedException("connection"));
            var invoker = new PacketCallInvoker(link.Begin, SwarmDefaults.MaxMessageSize, passesObjects: false);
            Task[] calls =
            [
                mailbox.RunAsync(async () => await invoker.AsyncUnaryCall(Heartbeat, null, default, [1])),
                mailbox.RunAsync(async () =>
                {
                    using AsyncDuplexStreamingCall<byte[], byte[]> call = invoker.AsyncDuplexStreamingCall(Session, null, default);
                    await call.ResponseHeadersAsync;
                    while (await call.ResponseStream.MoveNext()) { }
                }),
            ];

            Feed(link, mailbox, parts);

            Assert.All(calls, static call => Assert.True(call.IsCompletedSuccessfully || call.Exception?.InnerException is RpcException));
            Assert.False(link.HasCalls);
        }

        private void CheckServer(byte[][] parts)
        {
            var mailbox = new QueueMailbox();
            int closed = 0;
            var link = new ServerLink(mailbox, _methods, Worker, MaxCalls, () => closed++);
            mailbox.Post(link.Greet);

            Feed(link, mailbox, parts);

            Assert.Empty(_problems);
            Assert.Equal((1, 0), (closed, _openCalls));
        }

        private Task<byte[]> Forbidden(byte[] request, ServerCallContext context)
        {
            _problems.Add($"a worker has called {context.Method}");
            return Task.FromResult(request);
        }

        private async Task EchoAsync(IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> responses, ServerCallContext context)
        {
            if (++_openCalls > 2 * MaxCalls || context.GetCaller() is not { Role: CallerRole.Worker, NodeId: "w1" })
            {
                _problems.Add($"call {_openCalls} comes from {context.GetCaller()}");
            }

            try
            {
                while (await requests.MoveNext())
                {
                    await responses.WriteAsync(requests.Current);
                }
            }
            finally
            {
                _openCalls--;
            }
        }
    }

    private sealed class Wire : ILinkWire
    {
        public int Unsent => 0;

        public void Write(ReadOnlySpan<byte> bytes)
        {
            while (LinkFrames.TryRead(ref bytes, out FrameType type, out _, out _))
            {
                Assert.True(Enum.IsDefined(type));
            }

            Assert.True(bytes.IsEmpty);
        }

        public void Close() { }
    }

    // An exception in a work item fails the test.
    private sealed class QueueMailbox : Mailbox
    {
        private readonly Queue<(SendOrPostCallback Work, object? State)> _queue = new();

        public FakeTimeProvider Clock { get; } = new();

        public override string Name => "link";

        public override TimeProvider Time => Clock;

        public override void Post(SendOrPostCallback d, object? state) => _queue.Enqueue((d, state));

        public void Drain()
        {
            SynchronizationContext? before = Current;
            SetSynchronizationContext(this);
            try
            {
                while (_queue.TryDequeue(out var item))
                {
                    item.Work(item.State);
                }
            }
            finally
            {
                SetSynchronizationContext(before);
            }
        }
    }
}
