// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Agent;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Lets gateways and other nodes reach this node's agent without a manager. A manager's server includes the service. A worker opens the
/// port that it would use as a manager. Use only on the node's mailbox.
/// </summary>
internal sealed class DirectPort(NodeContext context, KnownManagers managers, Func<SwarmAgent?> getAgent) : DirectStreams.DirectStreamsBase
{
    private const string AccessFile = "gateway-access";

    private Task<IAsyncDisposable?>? _server;
    private IPEndPoint? _listen;

    public ServerServiceDefinition Service => DirectStreams.BindService(this);

    private INodeIdentityStore Identity => context.Dependencies.Identity;

    public override Task Open(
        IAsyncStreamReader<TaskFrame> requestStream,
        IServerStreamWriter<TaskFrame> responseStream,
        ServerCallContext call
    ) =>
        getAgent()?.ServeDirectAsync(requestStream, responseStream, call)
        ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the node is starting or stopping");

    /// <summary>Selects the port before the agent starts, and opens it on a worker.</summary>
    /// <returns>The value of <see cref="Core.Internal.ReportedAddress.DirectLabel"/>, or null if the node accepts no streams.</returns>
    public async Task<string?> PrepareAsync(bool isManager, CancellationToken cancellationToken)
    {
        try
        {
            _listen = context.Dependencies.Executors.Count == 0 ? null : await SelectAsync(isManager, cancellationToken);
        }
        catch (SwarmException e)
        {
            _listen = null;
            HostingLog.PortNotOpened(context.Logger, e.Message);
        }

        if (_listen is null)
        {
            return null;
        }

        // A port that is taken is reported too, because a promotion or a demotion tries it again.
        await (isManager ? Task.CompletedTask : _server ??= ServeAsync(_listen));

        if (!context.Options.Cluster.CanVote || context.Addresses.Advertise is not { Length: > 0 } advertise)
        {
            return _listen.ToString();
        }

        // An advertised name stands for the address that the managers see.
        return IPEndPoint.TryParse(advertise, out IPEndPoint? _) ? advertise : $"{IPAddress.Any}{advertise[advertise.LastIndexOf(':')..]}";
    }

    /// <summary>Opens the port that a demoted manager has released.</summary>
    public void Reopen() => _server ??= _listen is null ? null : ServeAsync(_listen);

    /// <summary>Releases the port. Open streams continue until the agent stops.</summary>
    public async Task CloseAsync()
    {
        Task<IAsyncDisposable?>? opening = _server;
        _server = null;
        if (opening is not null && await opening is { } server)
        {
            await server.DisposeAsync();
        }
    }

    /// <summary>Gives the agent the managers' last answer, and keeps the next ones.</summary>
    public void KeepAccess(SwarmAgentOptions options)
    {
        options.GatewayAccessChanged = access => context.Mailbox.Post(() => TryStorage(() => Save(access)));
        options.GatewayAccess = new();
        TryStorage(() =>
            options.GatewayAccess = GatewayAccess.Parser.ParseFrom(
                ByteString.FromBase64(string.Concat(Identity.LoadFeatureState(AccessFile)))
            )
        );
    }

    private void Save(GatewayAccess access) => Identity.SaveFeatureState(AccessFile, [access.ToByteString().ToBase64()]);

    // The file only matters if the node restarts while no manager is running.
    private void TryStorage(Action use)
    {
        try
        {
            use();
        }
        catch (Exception e) when (e is SwarmException or FormatException or InvalidProtocolBufferException)
        {
            HostingLog.GatewaysNotKept(context.Logger, e.Message);
        }
    }

    private async Task<IPEndPoint?> SelectAsync(bool isManager, CancellationToken cancellationToken)
    {
        IPEndPoint listen = RpcAddress.ParseListen(context.Addresses.Listen);
        INodeTransport transport = context.Dependencies.Transport;
        bool canVote = context.Options.Cluster.CanVote;
        if (isManager || transport.IsInMemory || (context.Membership.SelectsAddresses && canVote))
        {
            listen.Port = listen.Port == 0 ? Identity.LoadPort() : listen.Port;
            return listen.Port == 0 ? null : listen;
        }

        IPEndPoint[] known = await ResolveManagersAsync(cancellationToken);
        bool isDefault = !canVote || context.Addresses.Listen == NodeAddressOptions.DefaultListen;
        if ((isDefault || NodeAddresses.IsWildcard(listen.Address)) && known.All(static manager => IPAddress.IsLoopback(manager.Address)))
        {
            // The whole cluster is on this machine.
            return null;
        }

        if (isDefault)
        {
            listen = new(known.Any(static m => m.AddressFamily == AddressFamily.InterNetwork) ? IPAddress.Any : IPAddress.IPv6Any, 0);
        }

        if (listen.Port == 0)
        {
            int saved = Identity.LoadPort();
            listen.Port = transport.SelectPort(listen.Address, saved);
            if (listen.Port != saved)
            {
                Identity.SavePort(listen.Port);
            }
        }

        // While that manager is restarting, the port looks free.
        return known.Any(manager => manager.Port == listen.Port && WouldCollide(manager.Address, listen.Address))
            ? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"port {listen.Port} belongs to a manager on this machine. Set a different {ManagerRunner.RemoteAddressSetting}."
            )
            : listen;
    }

    private bool WouldCollide(IPAddress manager, IPAddress own)
    {
        try
        {
            return NodeAddresses.IsWildcard(own)
                ? IPAddress.IsLoopback(manager) || context.Dependencies.Network.GetAddresses().Contains(manager)
                : manager.Equals(own);
        }
        catch (NetworkInformationException)
        {
            // Platforms that hide their interfaces give each application its own.
            return false;
        }
    }

    private async Task<IPEndPoint[]> ResolveManagersAsync(CancellationToken cancellationToken)
    {
        List<IPEndPoint> found = [];
        foreach (EndPoint manager in managers.Others.Select(RpcAddress.Parse))
        {
            if (manager is DnsEndPoint name)
            {
                found.AddRange((await ResolveAsync(name.Host, cancellationToken)).Select(address => new IPEndPoint(address, name.Port)));
            }
            else if (manager is IPEndPoint address)
            {
                found.Add(address);
            }
        }

        return [.. found];
    }

    // A name that doesn't resolve in time stands for another machine.
    private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            return await context
                .Dependencies.Network.Resolve(host, cancellationToken)
                .WaitAsync(TimeSpan.FromSeconds(1), context.Time, cancellationToken);
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [IPAddress.None];
        }
    }

    private async Task<IAsyncDisposable?> ServeAsync(IPEndPoint listen)
    {
        var options = new RpcServerOptions
        {
            RemoteAddress = listen.ToString(),
            RemoteAddressSetting = ManagerRunner.RemoteAddressSetting,
            RemoteApiName = "port for gateways and snapshots",
            RemoteServices = [Service],
            OnlyServerName = context.Current.NodeId,
            StartsOnDemand = true,
            StartFailed = error => HostingLog.PortNotOpened(context.Logger, error.Message),
            LetsCallsFinish = true,
            Time = context.Time,
            Mailboxes = context.Dependencies.Mailboxes,
        };
        try
        {
            return await context.Dependencies.Transport.ServeAsync(options, context.Credentials, CancellationToken.None);
        }
        catch (SwarmException e)
        {
            HostingLog.PortNotOpened(context.Logger, e.Message);
            return null;
        }
    }
}
