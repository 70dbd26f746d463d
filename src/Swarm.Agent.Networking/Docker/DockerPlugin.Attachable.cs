// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Exposes the networks that user-started containers can join.</summary>
internal sealed partial class DockerPlugin : IAttachableNetworks
{
    private IReadOnlyList<ContainerNetwork>? _attachable;
    private string _attachableIds = "";

    public event EventHandler? Changed;

    public string Driver => _phase is Phase.Listening ? _name : "";

    public IReadOnlyList<ContainerNetwork>? Networks => Volatile.Read(ref _attachable);

    /// <inheritdoc/>
    /// <remarks>Endpoints are listed only after the engine has stored them, so any that the engine doesn't know about are stale.</remarks>
    public IReadOnlyCollection<string> Endpoints
    {
        get
        {
            lock (_lock)
            {
                return [.. _driver.State.Endpoints.Where(static e => e.Value.Sandbox is not null).Select(static e => e.Key)];
            }
        }
    }

    public IReadOnlyCollection<string> Disconnected
    {
        get
        {
            IReadOnlySet<string> links = _host?.GetLinks() ?? new HashSet<string>();
            lock (_lock)
            {
                return
                [
                    .. _driver
                        .State.Endpoints.Where(e => e.Value.Sandbox is not null && links.Contains(e.Value.ToContainer(e.Key).Link))
                        .Select(static e => e.Key),
                ];
            }
        }
    }

    public IReadOnlyDictionary<string, string> Attachments
    {
        get
        {
            lock (_lock)
            {
                var attachments = new SortedDictionary<string, string>(StringComparer.Ordinal);
                foreach ((string id, DriverEndpoint endpoint) in _driver.State.Endpoints)
                {
                    if (endpoint.IsAttachment && endpoint.Sandbox is not null)
                    {
                        attachments.Add(id, endpoint.TaskId);
                    }
                }

                return attachments;
            }
        }
    }

    public Task SetDnsAliasesAsync(
        string endpointId,
        IReadOnlyDictionary<string, string> aliases,
        CancellationToken cancellationToken = default
    ) =>
        _host?.UpdateAsync(endpointId, e => e with { DnsAliases = aliases, AreDnsAliasesPending = false }, cancellationToken)
        ?? Task.CompletedTask;

    public async Task RemoveEndpointsAsync(IReadOnlyCollection<string> endpointIds, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(endpointIds);
        if (_host is not { } host)
        {
            return;
        }

        List<string> attachments = [];
        lock (_lock)
        {
            foreach (string id in endpointIds)
            {
                if (_driver.State.Endpoints.GetValueOrDefault(id) is { IsAttachment: true } endpoint)
                {
                    attachments.Add(endpoint.TaskId);
                }

                _driver.RemoveEndpoint(id);
            }

            Save();
        }

        attachments.ForEach(taskId => _attachments!.Release(taskId));
        foreach (string id in endpointIds)
        {
            await host.DisconnectAsync(id, cancellationToken);
        }
    }

    // Engine requests don't include the container ID, so notify the executor, which can now look it up.
    private void OnJoined(string endpointId)
    {
        if (Attachments.ContainsKey(endpointId))
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }

    // Called only once the node has received its networks. The engine cannot create them unless the plugin is listening.
    private void UpdateAttachable()
    {
        if (_host is not { } host || _phase is not Phase.Listening)
        {
            return;
        }

        ContainerNetwork[] networks =
        [
            .. host
                .Networks.Where(static n => EngineNetworkMapping.IsAttachable(n.Network))
                .Select(n => EngineNetworkMapping.Create(_name, n, [])),
        ];

        // Network definitions are immutable, so comparing IDs is enough.
        string ids = string.Join(' ', networks.Select(static n => n.Id));
        if (_attachable is null || ids != _attachableIds)
        {
            _attachableIds = ids;
            Volatile.Write(ref _attachable, networks);
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
