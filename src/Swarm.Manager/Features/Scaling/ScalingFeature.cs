// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Autoscales services based on load. Configured through the labels that <see cref="ScalingSettings"/> reads.</summary>
/// <remarks>
/// <para>A problem appears in <c>service why</c> after about 20 seconds, and the leader logs it once. A metric counts as failed if it stops
/// reporting, throws, or has a NaN, infinite or negative sample.</para>
/// <para>Each node counts the connections that it has routed to the tasks. A TCP connection counts until both sides have closed it.</para>
/// <para>A client that wakes a service gets through with a retransmission, even if it arrives while the last task is still stopping. TCP
/// retransmits after 1, 3, 7 and 15 seconds, and more often since Linux 6.5. The wait includes an image pull, unless the image is pinned by
/// digest and already on the node.</para>
/// </remarks>
internal sealed class ScalingFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ManagerRecords.ScalingKind];

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [static () => new ScalingRecordRemoval()];

    public override SpecRequest AdjustSpec(IStoreReader state, SpecRequest change)
    {
        if (change.Cause == SpecCause.Scaling)
        {
            return change;
        }

        if (change.Cause == SpecCause.NewVersion)
        {
            // A new service's initial secret and config versions also arrive this way, when it has nothing to roll back to.
            bool hasRun = ScalingWrite.ReadStatus(state, change.Service.Id).Decisions.Count > 0;
            return hasRun ? WakeForTest(change) : change;
        }

        ServiceSpec requested = change.Cause switch
        {
            SpecCause.Create => ScaledReplicas.Deploy(change.Spec, stored: null),
            SpecCause.Update => ScaledReplicas.Update(change.Spec, change.Service.Spec, GetEarlierSpecs),
            _ => WithoutManualReplicaCount(change.Spec),
        };
        SpecRequest resolved = change with { Spec = ScaledReplicas.Resolve(requested, change.StoredSpec) };
        return change.Cause == SpecCause.Update ? WakeForTest(resolved) : resolved;

        IEnumerable<ServiceSpec?> GetEarlierSpecs() => RevisionHistory.Read(state, change.Service).Select(static r => r.Spec);
    }

    public override void CheckSpec(IStoreReader state, SpecRequest change)
    {
        if (change.Cause is SpecCause.Create or SpecCause.Update)
        {
            ScalingSettings.RequireKnownLabels(change.Spec, change.StoredSpec);
        }

        if (ScaledReplicas.FindRange(change.Spec) is not null)
        {
            ScalingSettings.Validate(change.Spec, id => state.Get<Network>(id)?.IsNodeLocal() == false);
        }
    }

    public override bool MadeAllChangesSince(IStoreReader state, Service service, ulong since) =>
        ScalingWrite.HasOnlyScaledSince(state, service, since);

    // The busy slots are valid only for the scaling decision they were recorded with.
    public override IEnumerable<ulong> FindBusySlots(IStoreReader state, Service service)
    {
        Api.Ext.ScalingStatus status = ScalingWrite.ReadStatus(state, service.Id);
        bool isCurrent =
            status.SpecVersion == (service.SpecVersion?.Index ?? 0)
            && status.Decisions.LastOrDefault()?.ToReplicas == service.Spec.Replicated?.Replicas;
        return isCurrent ? status.BusySlots : [];
    }

    public override void AddTo(BuiltInContext manager)
    {
        manager.Admission.Capacity.GetMaxReplicas = static spec => ScaledReplicas.FindRange(spec)?.Max ?? 0;
        Mailbox mailbox = manager.CreateMailbox("scaling");
        ILogger logger = manager.CreateLogger<ScalingService>();
        var service = new ScalingService(manager.Writer, manager.Admission, manager.ScaledServices, mailbox, logger);
        manager.Parts.Add(service);
        manager.LeaderServices.Add("swarm.ext.v1.Scaling", () => Api.Ext.Scaling.BindService(service));
    }

    // During a canary update, the previous spec tracks the replica count. A rollback must not mistake that for a manual override.
    private static ServiceSpec WithoutManualReplicaCount(ServiceSpec earlier) =>
        ScaledReplicas.FindRange(earlier) is null ? earlier : ScaledReplicas.WithChosen(earlier, earlier.Replicated.Replicas);

    // Start one replica to test the new spec. Otherwise, the next client would be the first to find out that it's broken.
    private static SpecRequest WakeForTest(SpecRequest change)
    {
        bool isAtZero = ScaledReplicas.FindRange(change.Spec)?.Max > 0 && change.Spec.Replicated.Replicas == 0;
        return isAtZero && !change.Spec.HasSameTasks(change.Service.Spec)
            ? change with
            {
                Spec = ScaledReplicas.WithChosen(change.Spec, 1),
            }
            : change;
    }
}
