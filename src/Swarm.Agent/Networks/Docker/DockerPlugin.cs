// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Networking.Agent.Containers;
using Swarm.Runtime;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Networking.Agent.Docker;

/// <summary>
/// Connects the containers of a Docker Engine. The engine finds this plugin in its folder for plugins, and calls it when containers start
/// and end. Thread-safe.
/// </summary>
/// <param name="options">The options of the node.</param>
/// <param name="logger">Receives errors.</param>
/// <param name="time">The clock.</param>
internal sealed partial class DockerPlugin(NodeNetworksOptions options, ILogger logger, TimeProvider time) : IContainerPlugin
{
    private readonly Lock _lock = new();

    // The engine stores this name with its networks. It stays the same if the node gets another id.
    private readonly string _name = ContainerNetwork.DriverPrefix + options.Owner;
    private readonly DriverStateFile _file = new(Path.Combine(options.StateDirectory, "docker-networks.json"), logger);
    private readonly SandboxWatch _sandboxes = new(time);
    private IContainerHost? _host;
    private DockerNetworkDriver? _driver;
    private EngineNetworkMapping? _mapping;
    private Attachments? _attachments;
    private PluginServer? _server;
    private int _savedChanges;
    private bool _isDescribed;

    // The reason why the plugin does not work.
    private string _problem = "the networks of the node have not started yet";

    private DockerNetworkDriver Driver => _driver ?? throw new TaskControllerException(TaskControllerErrorKind.Temporary, _problem);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ContainerEndpoint>> StartAsync(IContainerHost host, CancellationToken cancellationToken)
    {
        DriverState state = _file.Load();
        _mapping = new EngineNetworkMapping(_name);
        _driver = new DockerNetworkDriver(_name, state);
        _attachments = new Attachments(host, GetUsedAttachments, options.MaxNetworkWait, time, logger);
        _host = host;
        string socket = Path.Combine(options.DockerPluginDirectory, _name + ".sock");
        PluginFolder.RemoveUnused(options.DockerPluginDirectory, time.GetUtcNow() - TimeSpan.FromMinutes(1));
        PluginFolder.RemoveUnusedDescriptions(options.DockerPluginSpecDirectory);
        lock (_lock)
        {
            DescribeAbsence();
        }

        // Nodes in different containers can have the same path, but share one engine.
        bool isUsed = PluginFolder.HasListener(socket);
        try
        {
            _server = isUsed ? throw new IOException("another node uses it") : await PluginServer.StartAsync(socket, HandleAsync, cancellationToken);
            _problem = "";
            DockerPluginLog.PluginStarted(logger, socket);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SocketException)
        {
            _problem = $"containers cannot join the networks of the cluster, because this node cannot create {socket}: {e.Message.TrimEnd('.')}. "
                + (isUsed ? "Use another path for the state directory."
                    : "Run the node as root, and set the folder in which the Docker Engine searches for plugins.");
            DockerPluginLog.PluginNotStarted(logger, _problem);
        }

        if (host.Networks.Count > 0)
        {
            OnChanged();
        }

        return [.. state.Endpoints.Where(static e => e.Value.Sandbox is not null).Select(e => AddNamespace(e.Value.ToContainer(e.Key), e.Value.Sandbox!))];
    }

    /// <inheritdoc/>
    /// <remarks>The driver only works on this node, so the managers do not need it.</remarks>
    public IReadOnlyList<PluginDescription> GetPlugins() => [];

    /// <inheritdoc/>
    public async Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(ApiTask task, CancellationToken cancellationToken)
    {
        List<ContainerNetwork> networks = [];
        foreach (Api.Objects.NetworkAttachment attachment in task.Networks.Where(static n => n.Addresses.Count > 0 && n.Network?.IsNodeLocal() == false))
        {
            if (_problem.Length > 0)
            {
                throw new TaskControllerException(_driver is null ? TaskControllerErrorKind.Temporary : TaskControllerErrorKind.Fatal, _problem);
            }

            NodeNetwork network = await _host!.GetNetworkAsync(attachment.Network.Id, cancellationToken);
            IPAddress[] addresses = [.. attachment.Addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];
            lock (_lock)
            {
                Array.ForEach(addresses, a => Driver.Hold(attachment.Network.Id, a, new AddressHolder(task.Id, IsAttachment: false)));
            }

            var endpoint = new SortedDictionary<string, string>(StringComparer.Ordinal) { [DockerNetworkDriver.TaskOption] = task.Id };
            networks.Add(_mapping!.Create(network, addresses) with { EndpointOptions = endpoint });
        }

        return networks;
    }

    /// <inheritdoc/>
    public async Task ReleaseAsync(string taskId, CancellationToken cancellationToken)
    {
        if (_host is not { } host)
        {
            return;
        }

        IReadOnlyList<string> endpoints;
        lock (_lock)
        {
            endpoints = Driver.Release(taskId);
            Save();
        }

        foreach (string id in endpoints)
        {
            await host.DisconnectAsync(id, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public void OnChanged()
    {
        _attachments?.OnChanged();
        UpdateAttachable();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // The server waits for requests in progress, and some of them wait for an address.
        if (_attachments is not null)
        {
            await _attachments.DisposeAsync();
        }

        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        await _sandboxes.DisposeAsync();
    }

    /// <summary>Handles one request of the engine.</summary>
    internal async Task<PluginResponse?> HandleAsync(string method, PluginRequest request, CancellationToken aborted)
    {
        IContainerHost host = _host!;
        IReadOnlyList<NetworkTask> tasks = host.Tasks;
        DriverStep? step;
        IReadOnlyList<IPAddress> dns = request.SandboxKey is not { } sandbox || SandboxWatch.IsNamespace(sandbox) ? [] : EngineDns.Read();
        lock (_lock)
        {
            Driver.EngineDnsServers = dns;
            step = Driver.Handle(method, request, tasks);
            Save();
        }

        try
        {
            PluginResponse? response = step is null ? null : await ExecuteAsync(step, host, request, aborted);
            if (response?.Err is { } reason)
            {
                DockerPluginLog.RequestFailed(logger, method, reason);
            }

            return response;
        }
        catch (Exception e) when (e is TaskControllerException or OperationCanceledException)
        {
            string reason = e is OperationCanceledException ? "the Docker Engine or this node has ended the request" : e.Message;
            DockerPluginLog.RequestFailed(logger, method, reason);
            return PluginResponse.Fail(reason);
        }
    }

    private async Task<PluginResponse> ExecuteAsync(DriverStep step, IContainerHost host, PluginRequest request, CancellationToken aborted)
    {
        switch (step)
        {
            case DriverStep.Connect connect:
                NodeNetwork network = await host.GetNetworkAsync(connect.Endpoint.NetworkId, aborted);
                string sandbox = request.SandboxKey ?? "";
                ContainerEndpoint endpoint = AddNamespace(connect.Endpoint, sandbox);
                await host.ConnectAsync(endpoint, aborted);
                OnJoined(endpoint.Id);
                if (IsDirect(network) && sandbox.Length > 0 && endpoint.Namespace.Length == 0)
                {
                    _sandboxes.Wait(
                        sandbox,
                        stop => IsConnected(endpoint.Id) ? host.ConnectAsync(endpoint with { Namespace = sandbox }, stop) : Task.CompletedTask);
                }

                IReadOnlyList<IPAddress> gateways = EngineNetworkMapping.GetGateways(network, request.HasEnginePorts());
                return connect.Response with
                {
                    Gateway = gateways.FirstOrDefault(static g => g.AddressFamily == AddressFamily.InterNetwork)?.ToString(),
                    GatewayIPv6 = gateways.FirstOrDefault(static g => g.AddressFamily == AddressFamily.InterNetworkV6)?.ToString(),
                    StaticRoutes = EngineDns.CreateRoutes(endpoint.DnsServers, network),
                };
            case DriverStep.Replace replace:
                foreach (string id in replace.EndpointIds)
                {
                    await host.DisconnectAsync(id, aborted);
                }

                return replace.Response;
            case DriverStep.Disconnect disconnect:
                await host.DisconnectAsync(disconnect.EndpointId, aborted);
                return PluginResponse.Empty;
            case DriverStep.Attach attach:
                return await AttachAsync(attach, aborted);
            case DriverStep.Detach detach:
                await RemoveAttachmentAsync(detach.TaskId, aborted);
                return PluginResponse.Empty;
            default:
                return ((DriverStep.Respond)step).Response;
        }
    }

    private async Task<PluginResponse> AttachAsync(DriverStep.Attach attach, CancellationToken aborted)
    {
        NetworkTask task = await _attachments!.AttachAsync(attach.NetworkId, attach.Requested, aborted);
        IPAddress[] addresses =
        [
            .. task.Networks.Where(n => n.NetworkId == attach.NetworkId).SelectMany(static n => n.Addresses)
                .Select(NetworkObjects.ParseAddress).OfType<IPAddress>(),
        ];
        IPAddress? first = Array.Find(addresses, attach.Pool.Contains);
        if (first is null)
        {
            _attachments.Release(task.Id);
            throw new TaskControllerException($"the managers assigned no address in {attach.Pool}");
        }

        lock (_lock)
        {
            Array.ForEach(
                addresses, a => Driver.Hold(attach.NetworkId, a, new AddressHolder(task.Id, IsAttachment: true, IsFree: !a.Equals(first))));
        }

        return DockerNetworkDriver.Format(first, attach.Pool);
    }

    // If the engine was killed, it releases the address, but does not delete the endpoint.
    private async Task RemoveAttachmentAsync(string taskId, CancellationToken cancellationToken)
    {
        await ReleaseAsync(taskId, cancellationToken);
        _attachments!.Release(taskId);
    }

    private HashSet<string> GetUsedAttachments()
    {
        lock (_lock)
        {
            return new HashSet<string>(
                Driver.State.Endpoints.Values.Where(static e => e.IsAttachment).Select(static e => e.TaskId), StringComparer.Ordinal);
        }
    }

    private bool IsConnected(string endpointId)
    {
        lock (_lock)
        {
            return Driver.State.Endpoints.ContainsKey(endpointId);
        }
    }

    private static bool IsDirect(NodeNetwork network) => network.Network.GetOption(NetworkObjects.DirectReturnOption) is not null;

    private ContainerEndpoint AddNamespace(ContainerEndpoint endpoint, string sandbox)
    {
        bool isAttachment = Attachments.ContainsKey(endpoint.Id);
        return (isAttachment || _host!.Networks.Any(n => n.Network.Id == endpoint.NetworkId && IsDirect(n))) && SandboxWatch.IsNamespace(sandbox)
            ? endpoint with { Namespace = sandbox, HasDnsServer = isAttachment && endpoint.DnsServers.Count == 0 } : endpoint;
    }

    // Call this method in the lock. Without networks in the engine, the engine never calls the plugin.
    private void DescribeAbsence()
    {
        bool isNeeded = Driver.State.Networks.Count > 0;
        if (isNeeded == _isDescribed)
        {
            return;
        }

        try
        {
            if (isNeeded)
            {
                PluginFolder.DescribeAbsence(options.DockerPluginSpecDirectory, _name, options.StateDirectory);
            }
            else
            {
                PluginFolder.RemoveDescription(options.DockerPluginSpecDirectory, _name);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DockerPluginLog.AbsenceNotDescribed(logger, options.DockerPluginSpecDirectory, e.Message.TrimEnd('.'));
        }

        _isDescribed = isNeeded;
    }

    // Call this method in the lock.
    private void Save()
    {
        if (Driver.Changes != _savedChanges)
        {
            _file.Save(Driver.State);
            _savedChanges = Driver.Changes;
            DescribeAbsence();
        }
    }
}
