// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides who may act as a gateway, and tells the nodes that listen on this manager. Runs only in the switchboard's mailbox.</summary>
internal sealed class GatewayAccessFeed(StoreWriter store, ManagerGroup group, NodeSwitchboard nodes, bool hasPeers)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private bool _isStarted;

    /// <summary>Checks a caller that asks this manager to relay a tunnel to a backend.</summary>
    public static void RequireGateway(IStoreReader state, ICallerIdentity caller)
    {
        if (caller.Role != CallerRole.ReadOnlyClient)
        {
            return;
        }

        Node? node = state.Get<Node>(caller.NodeId);
        if (!GatewayLabels.IsAllowedOn(node) && ClientRecords.Get(state, caller.NodeId)?.Gateway != true)
        {
            string remedy = node is null
                ? "Create its client file with 'swarmctl client create NAME --gateway' (in C#: Clients.CreateForGatewayAsync)"
                : $"Run this on a manager: swarmctl node update {node.Id} --label-add {GatewayLabels.NodeLabel}=true";
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"only a gateway may send requests to backends, and this application has read-only access. {remedy}"
            );
        }
    }

    public void Start()
    {
        if (!_isStarted)
        {
            _isStarted = true;
            nodes.Mailbox.Observe(RunAsync(nodes.Stopping));
        }
    }

    private static bool IsPublished(IStoreObject? stored) => PublishedService.IsPublished((stored as Service)?.Spec?.Annotations);

    private async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            // A manager that is replaying its log would make nodes close the tunnels of newer gateways.
            while (!await IsCurrentAsync(stopping))
            {
                await Task.Delay(RetryDelay, nodes.Mailbox.Time, stopping);
            }

            while (await FollowAsync(nodes.Access?.Callers.Count > 0, stopping))
            {
                // The first service was published, or the last one withdrawn.
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Nodes keep the last answer.
        }
    }

    private async Task<bool> IsCurrentAsync(CancellationToken stopping)
    {
        try
        {
            await group.WaitAndReadAsync(stopping);
            return true;
        }
        catch (SwarmException)
        {
            return false;
        }
    }

    // Clients are resources, like jobs, so a cluster that publishes nothing isn't woken for them.
    private async Task<bool> FollowAsync(bool isPublishing, CancellationToken stopping)
    {
        using FeedReader feed = store.Feed.Subscribe(
            ChangeFeed.DefaultCapacity,
            isPublishing ? [ObjectKind.Service, ObjectKind.Node, ObjectKind.Cluster, ObjectKind.Resource] : [ObjectKind.Service]
        );
        while (await feed.WaitAsync(stopping))
        {
            StoreView? changed = null;
            while (feed.TryRead(out FeedItem? item))
            {
                changed = changed is not null || item.IsReset || item.Changes.Any(Matters) ? item.View : null;
            }

            if (changed is not null && Read(changed) is { } access && !access.Equals(nodes.Access))
            {
                nodes.Announce(access);
                if (access.Callers.Count > 0 != isPublishing)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private bool Matters(StoreChange change) =>
        change.Subject switch
        {
            Service => IsPublished(change.Old) || IsPublished(change.New),
            Node => IsGateway(change.Old as Node, hasPeers) != IsGateway(change.New as Node, hasPeers),
            _ => change.Subject is Cluster or Resource { Kind: ClientRecords.Kind },
        };

    // With --worker-clients full, other workers use the relay. Listing them would make the answer grow with the cluster.
    private static bool IsGateway(Node? node, bool trustsPeers) =>
        node is { Role: NodeRole.Manager }
        || (node?.IsReservedWorker() == false && (GatewayLabels.IsAllowedOn(node) || (trustsPeers && node.IsPeer())));

    private GatewayAccess Read(StoreView state)
    {
        var access = new GatewayAccess();
        Service[] published = [.. state.All<Service>().Where(IsPublished)];
        if (published.Length == 0)
        {
            return access;
        }

        bool trustsPeers = hasPeers && state.All<Cluster>().FirstOrDefault().GetWorkerClients() is "" or WorkerClients.Full;
        access.Callers.Add(state.All<Node>().Where(node => IsGateway(node, trustsPeers)).Select(static node => node.Id));
        access.Callers.Add(
            ClientRecords
                .GetAll(state)
                .Where(static c => c is { Restricted: false, Sandboxes: null } && (c.Gateway || !c.ReadOnly))
                .Select(static c => c.Id)
        );
        foreach (Service service in published.Where(static service => service.Spec.Task?.Container is null))
        {
            access.Services[service.Id] = PublishedService.SelectPortLabels(service.Spec.Annotations);
        }

        return access;
    }
}
