// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Raft;

/// <summary>Binds the listening socket, and moves it when the host name in the listen address resolves to a new IP address.</summary>
public sealed partial class TcpRaftTransport
{
    private static readonly TimeSpan ListenRetryInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(5);
    private volatile Socket? _listener;
    private volatile string? _listenProblem;
    private IPAddress? _boundAddress;

    /// <summary>Gets the reason why this member is still waiting to listen, or null if it isn't waiting.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string? ListenProblem => _listener is null ? _listenProblem : null;

    private void Listen()
    {
        if (Options.Listen is not { } address || _listener is not null || _listenProblem is not null)
        {
            return;
        }

        EndPoint local = MemberAddress.Parse(address);
        var name = local as DnsEndPoint;
        try
        {
            if (name is null)
            {
                Bind((IPEndPoint)local);
                return;
            }

            BindName(name, Options.Resolve(name.Host));
        }
        catch (SocketException e)
        {
            // A DNS record can be missing or stale while a pod starts. Waiting doesn't fix the other errors.
            if (name is null || e.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
            {
                throw new IOException($"Cannot listen on {address} for other members of group '{Options.Group}': {e.Message}", e);
            }

            ReportListenProblem(name, e);
        }

        _ = RunAsync(stop => WatchDnsNameAsync(name, stop));
    }

    private async Task WatchDnsNameAsync(DnsEndPoint name, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(_listener is null ? ListenRetryInterval : ResolveInterval, TimeProvider.System, stop);
            try
            {
#pragma warning disable RS0030 // A lookup blocks and can't be canceled, so it must not hold up other work or shutdown.
                IPAddress[] found = await Task
                    .Factory.StartNew(() => Options.Resolve(name.Host), stop, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                    .WaitAsync(stop);
#pragma warning restore RS0030
                if (_boundAddress is null || Array.IndexOf(found, _boundAddress) < 0)
                {
                    BindName(name, found);
                    Report($"The address of '{name.Host}' changed. This member is now listening on {_boundAddress}, port {name.Port}.");
                }

                _listenProblem = null;
            }
            catch (SocketException e)
            {
                // Keep the current listener, so that a DNS outage doesn't take the member down.
                ReportListenProblem(name, e);
            }
        }
    }

    /// <summary>Binds the first of a name's addresses that belongs to this machine.</summary>
    private void BindName(DnsEndPoint name, IPAddress[] found)
    {
        // Some resolvers answer 0.0.0.0 for blocked names. Binding it would expose the group on every interface.
        foreach (IPAddress address in found.Where(static a => !a.Equals(IPAddress.Any) && !a.Equals(IPAddress.IPv6Any)))
        {
            try
            {
                Bind(new IPEndPoint(address, name.Port));
                return;
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported)
            {
                // Try the next address.
            }
        }

        string addresses = string.Join(", ", found.Select(static a => a.ToString()).Order(StringComparer.Ordinal));
        throw new SocketException((int)SocketError.AddressNotAvailable, $"it resolves to {addresses}");
    }

    private void Bind(IPEndPoint local)
    {
        var socket = new Socket(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        Socket? unused = socket;
        try
        {
            socket.Bind(local);
            socket.Listen();
            lock (_gate)
            {
                if (_disposed)
                {
                    return;
                }

                unused = _listener;
                _listener = socket;
                _boundAddress = local.Address;
            }
        }
        finally
        {
            unused?.Dispose();
        }

        StartAccepting(socket);
    }

    private void ReportListenProblem(DnsEndPoint name, SocketException error)
    {
        string problem =
            $"The listen address {name.Host}:{name.Port} does not resolve to a usable address on this machine ({error.Message}). "
            + "This member will keep retrying. Check the DNS record, or set Listen to a local IP address and port.";
        if (problem != _listenProblem)
        {
            _listenProblem = problem;
            Report(problem);
        }
    }
}
