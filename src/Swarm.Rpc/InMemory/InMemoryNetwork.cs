// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc.Internal;

/// <summary>
/// An in-process network of hosts, listeners and connections. Like the TLS transport, it supports all four gRPC call types, metadata,
/// deadlines, cancellation and flow control. Both sides validate certificates, and messages are serialized by default.
/// </summary>
/// <remarks>
/// The network runs entirely on the hosts' mailboxes and clocks and never uses the thread pool directly, so seeded simulations are
/// deterministic. Thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryNetwork
{
    /// <summary>The wildcard address, for listening on all of a host's addresses.</summary>
    internal const string AllAddresses = "0.0.0.0";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, InMemoryListener> _listeners = new(StringComparer.Ordinal);
    private readonly LinkedList<InMemoryLink> _links = new();

    /// <summary>Creates an empty network.</summary>
    /// <param name="options">The network options, or null to use the defaults.</param>
    /// <param name="logger">The logger for unexpected service exceptions.</param>
    /// <exception cref="ArgumentException">The options are not valid.</exception>
    public InMemoryNetwork(InMemoryNetworkOptions? options = null, ILogger? logger = null)
    {
        Options = options ?? new InMemoryNetworkOptions();
        Options.Validate();
        Logger = logger ?? NullLogger.Instance;
    }

    internal InMemoryNetworkOptions Options { get; }

    internal ILogger Logger { get; }

    /// <summary>Adds a host. Reuse a name to restart a crashed host.</summary>
    /// <param name="name">The host name, which need not match its listeners' addresses.</param>
    /// <param name="mailbox">The mailbox that processes the host's incoming data.</param>
    public InMemoryHost AddHost(string name, Mailbox mailbox) => new(this, name, mailbox);

    /// <summary>Breaks all connections between two hosts. In-flight calls fail with Unavailable on both sides.</summary>
    internal void Break(string host, string other)
    {
        foreach (InMemoryLink link in LinksOf(host))
        {
            if (link.Client.Host == other || link.Server.Host == other)
            {
                link.Break(new SwarmException(SwarmErrorCode.Unavailable, $"the connection between {host} and {other} was lost"));
            }
        }
    }

    /// <summary>Silently drops all traffic on the connections that one host has open to another. New connections still work.</summary>
    internal void BlackHole(string client, string server)
    {
        foreach (InMemoryLink link in LinksOf(client))
        {
            link.IsBlackHoled |= link.Client.Host == client && link.Server.Host == server;
        }
    }

    /// <summary>
    /// Simulates a host crash by closing its listeners and breaking its connections. As in a real crash, the host is not notified and its
    /// in-flight calls never complete.
    /// </summary>
    /// <param name="host">The name of the host.</param>
    /// <param name="silently">
    /// False to simulate a process crash, which other hosts notice immediately; true to simulate a machine failure, which they notice after
    /// 20 seconds.
    /// </param>
    public void Crash(string host, bool silently = false)
    {
        InMemoryListener[] closed;
        lock (_gate)
        {
            closed = [.. _listeners.Values.Where(l => l.Host == host).OrderBy(l => l.Key, StringComparer.Ordinal)];
            foreach (InMemoryListener listener in closed)
            {
                _listeners.Remove(listener.Key);
            }
        }

        foreach (InMemoryLink link in LinksOf(host))
        {
            link.Crash(host, silently);
        }
    }

    internal void Add(InMemoryListener listener)
    {
        lock (_gate)
        {
            if (!_listeners.TryAdd(listener.Key, listener))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"cannot listen on {listener.Key}: the address is already in use"
                );
            }
        }
    }

    internal void Remove(InMemoryListener listener)
    {
        lock (_gate)
        {
            if (_listeners.GetValueOrDefault(listener.Key) == listener)
            {
                _listeners.Remove(listener.Key);
            }
        }

        foreach (InMemoryLink link in LinksOf(listener.Host))
        {
            if (link.Listener == listener)
            {
                link.Break(new SwarmException(SwarmErrorCode.Unavailable, "the server stopped"));
            }
        }
    }

    internal InMemoryListener? Find(string fromHost, string address)
    {
        lock (_gate)
        {
            return _listeners.GetValueOrDefault(InMemoryListener.KeyOf(address, null))
                ?? _listeners.GetValueOrDefault(InMemoryListener.KeyOf(address, fromHost))
                ?? FindOnAllAddresses();
        }

        InMemoryListener? FindOnAllAddresses() =>
            address.Split(':') is [var name, var port] && Options.FindHost(fromHost, name) is { } host
                ? _listeners.GetValueOrDefault(InMemoryListener.KeyOf($"{AllAddresses}:{port}", host))
                : null;
    }

    internal void Register(LinkedListNode<InMemoryLink> node)
    {
        lock (_gate)
        {
            _links.AddLast(node);
        }
    }

    internal void Unregister(LinkedListNode<InMemoryLink> node)
    {
        lock (_gate)
        {
            if (node.List is not null)
            {
                _links.Remove(node);
            }
        }
    }

    private InMemoryLink[] LinksOf(string host)
    {
        lock (_gate)
        {
            return [.. _links.Where(l => l.Client.Host == host || l.Server.Host == host)];
        }
    }
}
