// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Networking;

/// <summary>The networks that users can join with their own containers.</summary>
internal sealed partial class DockerPlugin : IAttachableNetworks
{
    private IReadOnlyList<ContainerNetwork>? _attachable;
    private string _attachableIds = "";

    public event EventHandler? Changed;

    public string Driver => _phase is Phase.Listening ? _name : "";

    public IReadOnlyList<ContainerNetwork>? Networks => Volatile.Read(ref _attachable);

    /// <inheritdoc/>
    /// <remarks>An endpoint is in the list only after the engine has stored it. So an endpoint that the engine does not have is lost.</remarks>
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
                    if (endpoint is { IsAttachment: true, Sandbox: not null })
                    {
                        attachments.Add(id, endpoint.TaskId);
                    }
                }

                return attachments;
            }
        }
    }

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

    // The requests of the engine do not contain the id of the container. The executor can find it now.
    private void OnJoined(string endpointId)
    {
        if (Attachments.ContainsKey(endpointId))
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }

    // The plugin is notified only after the node knows its networks. Without a working plugin, the engine cannot create them.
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

        // Definitions of networks never change.
        string ids = string.Join(' ', networks.Select(static n => n.Id));
        if (_attachable is null || ids != _attachableIds)
        {
            _attachableIds = ids;
            Volatile.Write(ref _attachable, networks);
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
