// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Chooses the number of replicas of a service from its load. <see cref="ScalingSettings"/> reads the labels.</summary>
internal sealed class ScalingFeature : ManagerFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ScalingRecords.Kind];

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [static () => new ScalingRecordRemoval()];

    public override SpecRequest AdjustSpec(IStoreReader state, SpecRequest change)
    {
        if (change.Cause is SpecCause.Scaling or SpecCause.NewVersion)
        {
            return change;
        }

        ServiceSpec requested = change.Cause switch
        {
            SpecCause.Create => DeployedReplicas.Deploy(change.Spec, stored: null),
            SpecCause.Update => DeployedReplicas.Update(change.Spec, change.Service.Spec, GetEarlierSpecs),
            _ => change.Spec,
        };
        return change with { Spec = ScaledReplicas.Resolve(requested, change.StoredSpec) };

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

    public override bool HasMadeAllChanges(IStoreReader state, Service service, ulong since) =>
        ScalingWrite.HasOnlyScaledSince(state, service, since);

    public override void AddTo(FeatureContext manager)
    {
        Mailbox mailbox = manager.CreateMailbox("scaling");
        ILogger logger = manager.CreateLogger<ScalingService>();
        var service = new ScalingService(manager.Writer, manager.Admission, manager.NodeRequests.SetScaledServices, mailbox, logger);
        manager.Parts.Add(service);
        manager.LeaderServices.Add(Api.Ext.Scaling.BindService(service));
    }
}
