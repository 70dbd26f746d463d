// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>
/// Connects Docker containers to cluster networks. The engine discovers this plugin in its plugin directory and calls it when containers
/// start and stop. Thread-safe.
/// </summary>
/// <param name="options">The node's networking options.</param>
/// <param name="logger">Receives errors.</param>
internal sealed partial class DockerPlugin(NodeNetworksOptions options, ILogger logger, TimeProvider time) : IAsyncDisposable
{
    private const int MaxTeardownWaits = 10;

    private static readonly TimeSpan TeardownWait = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();

    // The engine stores this name with its networks, so it stays the same even if the node ID changes.
    private readonly string _name = options.DockerPluginName;
    private readonly DriverStateFile _file = new(options.DockerStateFile, logger);
    private readonly SandboxWatch _sandboxes = new(time);
    private DockerNetworkDriver _driver = new(options.DockerPluginName, new DriverState());
    private volatile Phase _phase = new Phase.Starting();
    private long? _lastTeardown;
    private int _savedChanges;
    private bool _hasFallbackSpec;

    // Set by StartAsync before the engine can call the plugin.
    private IContainerHost? _host;
    private AttachmentAddresses? _attachments;

    /// <summary>
    /// Starts the plugin. Call once, before the node first configures the kernel. The links of running containers are left untouched until
    /// then.
    /// </summary>
    /// <returns>The endpoints that existed when the process last stopped. All others are removed from the kernel.</returns>
    public async Task<IReadOnlyList<ContainerEndpoint>> StartAsync(IContainerHost host, CancellationToken cancellationToken)
    {
        DriverState state = _file.Load();
        _driver = new DockerNetworkDriver(_name, state);
        _attachments = new AttachmentAddresses(host, GetUsedAttachments, options.MaxNetworkWait, time, logger);
        _host = host;
        string socket = options.DockerPluginSocket;
        PluginFolder.RemoveUnused(options.DockerPluginDirectory, time.GetUtcNow() - TimeSpan.FromMinutes(1));
        PluginFolder.RemoveUnusedFallbackSpecs(options.DockerPluginSpecDirectory);
        lock (_lock)
        {
            UpdateFallbackSpec();
        }

        // Nodes in separate containers can end up with the same socket path while sharing one engine. A link belongs to a standby.
        bool isUsed = new FileInfo(socket).LinkTarget is null && PluginFolder.HasListener(socket);
        try
        {
            _phase = isUsed
                ? throw new IOException("it is in use by another node")
                : new Phase.Listening(await PluginServer.StartAsync(socket, HandleAsync, cancellationToken));
            DockerPluginLog.PluginStarted(logger, socket);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SocketException)
        {
            string reason =
                $"containers cannot join cluster networks because this node cannot create {socket}: {e.Message.TrimEnd('.')}. "
                + (isUsed ? "Use a different state directory." : "Run the node as root, and set the Docker Engine's plugin directory.");
            _phase = new Phase.Failed(reason);
            DockerPluginLog.PluginNotStarted(logger, reason);
        }

        if (host.Networks.Count > 0)
        {
            OnChanged();
        }

        return
        [
            .. state
                .Endpoints.Where(static e => e.Value.Sandbox is not null)
                .Select(e => AddNamespace(e.Value.ToContainer(e.Key), e.Value.Sandbox!)),
        ];
    }

    /// <summary>Gets the networks that a task's container must join.</summary>
    public async Task<IReadOnlyList<ContainerNetwork>> GetNetworksAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        List<ContainerNetwork> networks = [];
        IEnumerable<Api.Objects.NetworkAttachment> clusterAttachments = task.Networks.Where(static n =>
            n.Addresses.Count > 0 && n.Network?.IsNodeLocal() == false
        );
        foreach (Api.Objects.NetworkAttachment attachment in clusterAttachments)
        {
            if (_phase is not Phase.Listening)
            {
                throw _phase is Phase.Failed failed
                    ? new TaskControllerException(TaskControllerErrorKind.Fatal, failed.Reason)
                    : new TaskControllerException(TaskControllerErrorKind.Temporary, "networking has not started on this node yet");
            }

            // Wait for a stable load balancer address. It becomes the container's DNS server, which the engine cannot change later.
            NodeNetwork network = await _host!.GetNetworkAsync(attachment.Network.Id, task.Id, cancellationToken);
            IPAddress[] addresses = [.. attachment.Addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()];
            lock (_lock)
            {
                Array.ForEach(addresses, a => _driver.Hold(attachment.Network.Id, a, new AddressHolder(task.Id, IsAttachment: false)));
            }

            var endpoint = new SortedDictionary<string, string>(StringComparer.Ordinal) { [DockerNetworkDriver.TaskOption] = task.Id };
            networks.Add(EngineNetworkMapping.Create(_name, network, addresses) with { EndpointOptions = endpoint });
        }

        return networks;
    }

    /// <summary>Removes a task's endpoints after its container has exited.</summary>
    public async Task ReleaseAsync(string taskId, CancellationToken cancellationToken)
    {
        if (_host is not { } host)
        {
            return;
        }

        IReadOnlyList<string> endpoints;
        lock (_lock)
        {
            endpoints = _driver.Release(taskId);
            Save();
        }

        foreach (string id in endpoints)
        {
            await host.DisconnectAsync(id, cancellationToken);
        }
    }

    /// <summary>
    /// Notifies the plugin that the node's networks or tasks have changed. Does not block and must not be called concurrently.
    /// </summary>
    public void OnChanged()
    {
        _attachments?.OnChanged();
        UpdateAttachable();
    }

    public async ValueTask DisposeAsync()
    {
        // Cancel address requests first, because the server waits for in-flight requests.
        if (_attachments is not null)
        {
            await _attachments.DisposeAsync();
        }

        if (_phase is Phase.Listening listening)
        {
            // Detaching a container takes several calls. If the socket closed between two, the engine would retry the next for 15 s.
            for (int i = 0; i < MaxTeardownWaits && IsTearingDown(); i++)
            {
                await Task.Delay(TeardownWait, time);
            }

            await listening.Server.DisposeAsync();
        }

        await _sandboxes.DisposeAsync();
    }

    /// <summary>Handles a request from the engine.</summary>
    internal async Task<PluginResponse?> HandleAsync(string method, PluginRequest request, CancellationToken aborted)
    {
        IContainerHost host = _host!;
        IReadOnlyList<NetworkTask> tasks = host.Tasks;
        DriverStep? step;
        IReadOnlyList<IPAddress> dns = request.SandboxKey is not { } sandbox || SandboxWatch.IsNamespace(sandbox) ? [] : EngineDns.Read();
        lock (_lock)
        {
            _driver.EngineDnsServers = dns;
            step = _driver.Handle(method, request, tasks);
            if (method is "NetworkDriver.Leave" or "NetworkDriver.DeleteEndpoint" or "IpamDriver.ReleaseAddress")
            {
                _lastTeardown = time.GetTimestamp();
            }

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
            string reason = e is OperationCanceledException ? "the request was canceled by the Docker Engine or this node" : e.Message;
            if (e is TaskControllerException { Kind: TaskControllerErrorKind.Temporary })
            {
                // The executor later starts the containers that have a restart policy and an error that names the driver.
                reason = $"{_name}: {reason}";
            }

            DockerPluginLog.RequestFailed(logger, method, reason);
            return PluginResponse.Fail(reason);
        }
    }

    private bool IsTearingDown()
    {
        lock (_lock)
        {
            return _lastTeardown is { } last && time.GetElapsedTime(last) < TeardownWait;
        }
    }

    private async Task<PluginResponse> ExecuteAsync(DriverStep step, IContainerHost host, PluginRequest request, CancellationToken aborted)
    {
        switch (step)
        {
            case DriverStep.Connect connect:
                NodeNetwork network = await host.GetNetworkAsync(connect.Endpoint.NetworkId, taskId: null, aborted);
                string sandbox = request.SandboxKey ?? "";

                // The request has no links, and the engine reports them only once the container is running and may already be using them.
                ContainerEndpoint endpoint = AddNamespace(connect.Endpoint, sandbox) with
                {
                    AreDnsAliasesPending = Attachments.ContainsKey(connect.Endpoint.Id),
                };
                await host.ConnectAsync(endpoint, aborted);
                OnJoined(endpoint.Id);
                if (sandbox.Length > 0 && endpoint.Namespace.Length == 0)
                {
                    _sandboxes.Wait(sandbox, () => IsConnected(endpoint.Id), stop => OnNamespaceCreatedAsync(endpoint.Id, sandbox, stop));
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
            .. task
                .Networks.Where(n => n.NetworkId == attach.NetworkId)
                .SelectMany(static n => n.Addresses)
                .Select(NetworkObjects.ParseAddress)
                .OfType<IPAddress>(),
        ];
        IPAddress? first = Array.Find(addresses, attach.Pool.Contains);
        if (first is null)
        {
            _attachments.Release(task.Id);
            throw new TaskControllerException($"the managers did not assign an address in {attach.Pool}");
        }

        lock (_lock)
        {
            Array.ForEach(addresses, a =>
                _driver.Hold(attach.NetworkId, a, new AddressHolder(task.Id, IsAttachment: true, IsFree: !a.Equals(first)))
            );
        }

        return DockerNetworkDriver.Format(first, attach.Pool);
    }

    // After being killed, the engine releases the address without deleting the endpoint.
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
                _driver.State.Endpoints.Values.Where(static e => e.IsAttachment).Select(static e => e.TaskId),
                StringComparer.Ordinal
            );
        }
    }

    private bool IsConnected(string endpointId)
    {
        lock (_lock)
        {
            return _driver.State.Endpoints.ContainsKey(endpointId);
        }
    }

    private ContainerEndpoint AddNamespace(ContainerEndpoint endpoint, string sandbox) =>
        SandboxWatch.IsNamespace(sandbox)
            ? endpoint with
            {
                Namespace = sandbox,
                HasDnsServer = Attachments.ContainsKey(endpoint.Id),
            }
            : endpoint;

    private Task OnNamespaceCreatedAsync(string endpointId, string sandbox, CancellationToken cancellationToken)
    {
        bool isAttachment = Attachments.ContainsKey(endpointId);
        return _host!.UpdateAsync(endpointId, e => e with { Namespace = sandbox, HasDnsServer = isAttachment }, cancellationToken);
    }

    // The caller must hold the lock. The fallback spec file is needed only while the engine has networks that use this plugin.
    private void UpdateFallbackSpec()
    {
        bool isNeeded = _driver.State.Networks.Count > 0;
        if (isNeeded == _hasFallbackSpec)
        {
            return;
        }

        try
        {
            if (isNeeded)
            {
                PluginFolder.WriteFallbackSpec(options.DockerPluginSpecDirectory, _name, options.StateDirectory);
            }
            else
            {
                PluginFolder.RemoveFallbackSpec(options.DockerPluginSpecDirectory, _name);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DockerPluginLog.PluginSpecNotWritten(logger, options.DockerPluginSpecDirectory, e.Message.TrimEnd('.'));
        }

        _hasFallbackSpec = isNeeded;
    }

    // The caller must hold the lock.
    private void Save()
    {
        if (_driver.Changes != _savedChanges)
        {
            _file.Save(_driver.State);
            _savedChanges = _driver.Changes;
            UpdateFallbackSpec();
        }
    }

    private abstract record Phase
    {
        public sealed record Starting : Phase;

        public sealed record Listening(PluginServer Server) : Phase;

        /// <summary>The socket could not be created. The plugin still cleans up endpoints from the previous run.</summary>
        public sealed record Failed(string Reason) : Phase;
    }
}
