// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc.Internal;

/// <summary>
/// A network inside the process, with hosts, listeners and connections. It supports the same calls as TLS connections: all four kinds of
/// calls, metadata, deadlines, cancellation and flow control. Both sides validate certificates, and messages are serialized to bytes.
/// </summary>
/// <remarks>
/// All code runs in the mailboxes of the hosts and uses their clocks. It never uses the thread pool by itself. So a simulation with the
/// same seed produces the same run. Thread-safe.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryNetwork
{
    /// <summary>The address of a listener that accepts calls at each address of its host.</summary>
    internal const string AllAddresses = "0.0.0.0";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, InMemoryListener> _listeners = new(StringComparer.Ordinal);
    private readonly LinkedList<InMemoryLink> _links = new();

    /// <summary>Creates an empty network.</summary>
    /// <param name="options">The options of the network. Default: all default values.</param>
    /// <param name="logger">Receives unexpected exceptions of services.</param>
    /// <exception cref="ArgumentException">The options are not valid.</exception>
    public InMemoryNetwork(InMemoryNetworkOptions? options = null, ILogger? logger = null)
    {
        Options = options ?? new InMemoryNetworkOptions();
        Options.Validate();
        Logger = logger ?? NullLogger.Instance;
    }

    internal InMemoryNetworkOptions Options { get; }

    internal ILogger Logger { get; }

    /// <summary>Adds a host. Use the same name again to restart a host that crashed.</summary>
    /// <param name="name">The name of the host. The addresses of its listeners do not have to contain it.</param>
    /// <param name="mailbox">The mailbox that processes what arrives on the host's connections.</param>
    public InMemoryHost AddHost(string name, Mailbox mailbox) => new(this, name, mailbox);

    /// <summary>Breaks all connections between two hosts. Open calls fail with Unavailable on both sides.</summary>
    internal void Break(string host, string other)
    {
        foreach (InMemoryLink link in LinksOf(host))
        {
            if (link.Client.Host == other || link.Server.Host == other)
            {
                link.Break(new SwarmException(SwarmErrorCode.Unavailable, $"the connection between {host} and {other} broke"));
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
    /// Simulates the crash of a host: its listeners close and its connections break. The host itself receives no notification. Its own open
    /// calls never end, because the program that made them no longer exists.
    /// </summary>
    /// <param name="host">The name of the host.</param>
    /// <param name="silently">
    /// False if only the process crashes: the other hosts notice immediately. True if the machine crashes: the other hosts notice after
    /// 20 s.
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

    internal LinkedListNode<InMemoryLink> Register(InMemoryLink link)
    {
        lock (_gate)
        {
            return _links.AddLast(link);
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
