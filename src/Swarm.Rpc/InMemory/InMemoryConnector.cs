// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>Opens connections from one host.</summary>
internal sealed class InMemoryConnector(InMemoryNetwork network, LinkEnd end, RpcTrust trust) : IRpcConnector
{
    public IRpcConnection Connect(string address, string serverName) => new Connection(network, end, trust, address, serverName);

    /// <summary>A connection that reconnects automatically, like a gRPC channel.</summary>
    private sealed class Connection : IRpcConnection
    {
        private readonly Lock _gate = new();
        private readonly Func<InMemoryLink> _dial;
        private readonly RpcTrust _trust;
        private readonly List<InMemoryLink> _retiredLinks = [];
        private InMemoryLink? _link;
        private int _generation;
        private bool _disposed;

        public Connection(InMemoryNetwork network, LinkEnd end, RpcTrust trust, string address, string serverName)
        {
            _trust = trust;
            _dial = () => InMemoryLink.Open(network, end, trust, address, serverName);
            Invoker = new PacketCallInvoker(
                (method, call) => new InMemoryClientCall(Current(), network.Options, method.FullName, call),
                network.Options.MaxMessageSize,
                network.Options.SkipSerialization
            );
        }

        public CallInvoker Invoker { get; }

        public int Generation
        {
            get
            {
                lock (_gate)
                {
                    RetireOutdatedLink();
                    return _generation;
                }
            }
        }

        public ValueTask DisposeAsync()
        {
            lock (_gate)
            {
                _disposed = true;
                var reason = new SwarmException(SwarmErrorCode.Aborted, "the connection was closed");
                _retiredLinks.ForEach(link => link.Break(reason));
                _link?.Break(reason);
            }

            return ValueTask.CompletedTask;
        }

        private InMemoryLink Current()
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_disposed, typeof(IRpcConnection));
                RetireOutdatedLink();
                if (_link?.ReserveCall() != true)
                {
                    _link = _dial();
                    _link.ReserveCall();
                }

                return _link;
            }
        }

        // The caller must hold the lock. As with TLS, new calls use the latest certificates while in-flight calls stay on the old
        // connection.
        private void RetireOutdatedLink()
        {
            if (_link is { IsBroken: false } link && !link.UsesCurrentCertificates(_trust))
            {
                _link = null;
                _generation++;
                _retiredLinks.RemoveAll(static l => l.IsBroken);
                _retiredLinks.Add(link);
                link.CloseWhenDone();
            }
        }
    }
}
