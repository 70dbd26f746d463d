// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Assigns networks and addresses to tasks, in SwarmKit's storage format, and moves them from NEW to PENDING.</summary>
internal sealed class TaskAddressPlanner(NetworkIndex networks, AddressPlanner addresses, WaitingList waiting)
{
    // Lets attachments share their rarely used collections, which is safe because stored objects are immutable.
    private static readonly NetworkAttachment Empty = new();

    /// <summary>Checks whether a task still needs networks, addresses and ports. Tasks marked for shutdown or removal do not.</summary>
    public static bool IsNew(ClusterTask task) => task.ObservedState() == TaskState.New && task.DesiredState <= TaskState.Complete;

    /// <summary>Plans the next allocation step for a task.</summary>
    public AllocationStep Plan(string id, IStoreReader head)
    {
        if (head.Get<ClusterTask>(id) is not { } task)
        {
            return default;
        }

        if (!IsNew(task))
        {
            return PlanConflict(task, head);
        }

        Service? service = task.ServiceId.Length > 0 ? head.Get<Service>(task.ServiceId) : null;
        bool needsIngress = NetworkUsers.NeedsIngress(task.Endpoint?.Spec);
        RepeatedField<NetworkAttachmentConfig> requested = NetworkUsers.GetNetworks(task.Spec, service?.Spec);
        if (requested.Count == 0 && !needsIngress)
        {
            return Complete(task, NetworkAllocator.WithHostPorts(task).Endpoint, []);
        }

        if (task.ServiceId.Length > 0)
        {
            if (service is null)
            {
                return default; // The task will be removed.
            }

            if (waiting.Find(new NumberOwner(ObjectKind.Service, service.Id)) is { } reason)
            {
                return Wait(task, reason with { Key = service.Id });
            }
        }

        var attachments = new List<NetworkAttachment>();
        return PlanNetworks(task, needsIngress, requested, head, attachments) is { } shortage
            ? Wait(task, shortage)
            : Complete(task, GetEndpoint(task, service), attachments);
    }

    // Tasks share their service's endpoint, but a task with an outdated endpoint spec keeps it so that an update will replace the task.
    private static Endpoint? GetEndpoint(ClusterTask task, Service? service)
    {
        if (service?.Endpoint is not { } endpoint)
        {
            return task.Endpoint;
        }

        if (ReferenceEquals(endpoint.Spec, task.Endpoint?.Spec) || Equals(endpoint.Spec, task.Endpoint?.Spec))
        {
            return endpoint;
        }

        return endpoint.WithSpec(task.Endpoint?.Spec);
    }

    private static AllocationStep Complete(ClusterTask task, Endpoint? endpoint, List<NetworkAttachment> attachments) => new(task, tx =>
        {
            ClusterTask next = PendingReason
                .With(task, "")
                .WithStatus(
                    new ClusterTaskStatus
                    {
                        State = TaskState.Pending,
                        Message = SwarmKitTexts.TaskPending,
                        Timestamp = tx.Now,
                    }
                );
            next.Endpoint = PublishedService.AddGatewayPort(endpoint, task, () => tx.All<Node>());
            tx.Update(attachments.Count > 0 ? next.WithNetworks(attachments) : next);
        });

    private static AllocationStep Wait(ClusterTask task, Shortage shortage)
    {
        string error = $"{NetworkAllocator.WaitingMessage}: {shortage.Message}";
        bool isReported =
            task.Status?.Err == error
            && PendingReason.Of(task) == PendingReason.Networks
            && PendingReason.GetSubject(task) == shortage.NetworkId;
        return new AllocationStep(task, isReported ? null : Write, shortage);

        // Docker clients display only the Err field.
        void Write(IStoreTransaction tx) =>
            tx.Update(
                PendingReason
                    .With(task, PendingReason.Networks, shortage.NetworkId)
                    .WithStatus(
                        new ClusterTaskStatus
                        {
                            State = TaskState.New,
                            Message = shortage.Message,
                            Err = error,
                            Timestamp = tx.Now,
                        }
                    )
            );
    }

    private Shortage? PlanNetworks(
        ClusterTask task,
        bool needsIngress,
        RepeatedField<NetworkAttachmentConfig> requested,
        IStoreReader head,
        List<NetworkAttachment> attachments
    )
    {
        var found = new List<(AllocatedNetwork Entry, NetworkAttachmentConfig? Config)>();
        if (addresses.FindNetworks(head, needsIngress, requested, found) is { } missing)
        {
            return missing;
        }

        var owner = new NumberOwner(ObjectKind.Task, task.Id);
        foreach ((AllocatedNetwork entry, NetworkAttachmentConfig? config) in found)
        {
            var chosen = new List<string>();
            int reserve = entry.GetReserve(head.Count<Node>(), entry.IsAttached(task.NodeId) ? 0 : 1);

            // A preassigned task may be able to take the last address, which other tasks must leave for their node's load balancer.
            string key = task.NodeId.Length > 0 ? NetworkIndex.NodesKey(entry.Id) : entry.Id;
            if (addresses.Choose(entry, owner, config?.Addresses ?? [], reserve, key, chosen) is { } shortage)
            {
                return shortage;
            }

            NetworkAttachment attachment = Empty.WithNetwork(entry.Network);
            attachment = chosen.Count > 0 ? attachment.WithAddresses(chosen) : attachment;
            attachment = config is { Aliases.Count: > 0 } ? attachment.WithAliases(config.Aliases) : attachment;
            attachments.Add(
                config is { DriverAttachmentOpts.Count: > 0 }
                    ? attachment.WithDriverAttachmentOpts(config.DriverAttachmentOpts)
                    : attachment
            );
        }

        return null;
    }

    // Handles a duplicate address, which only preexisting state can cause. The task gets a new address unless it is already assigned to an
    // agent.
    private AllocationStep PlanConflict(ClusterTask task, IStoreReader head)
    {
        if (!networks.HasTask(task.Id))
        {
            return default;
        }

        var owner = new NumberOwner(ObjectKind.Task, task.Id);
        NetworkAttachment[] attachments = [.. task.Networks];
        bool isChanged = false;
        string? warning = null;
        for (int i = 0; i < attachments.Length; i++)
        {
            if (
                networks.Find(attachments[i].Network?.Id ?? "") is not { } entry
                || attachments[i].Addresses.FirstOrDefault(a => entry.FindOwner(a) is { } other && other != owner) is not { } address
            )
            {
                continue;
            }

            warning = $"task {task.Id} and {entry.FindOwner(address)} have the same address {address} in network {entry.Name}. ";
            var chosen = new List<string>();
            if (task.ObservedState() < TaskState.Assigned && addresses.Choose(entry, owner, [], 0, entry.Id, chosen) is null)
            {
                attachments[i] = attachments[i].WithAddresses(chosen);
                isChanged = true;
                warning += "The task will get a new address";
            }
            else
            {
                string? service = head.Get<Service>(task.ServiceId)?.Spec?.Annotations?.Name;
                warning += $"Update service {service} with --force to replace its tasks";
            }
        }

        return new AllocationStep(task, isChanged ? tx => tx.Update(task.WithNetworks(attachments)) : null, Warning: warning);
    }
}
