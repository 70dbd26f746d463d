// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A write that records a scaling decision or problem without triggering an update or adding a revision.</summary>
/// <param name="Service">The service at the time of the decision.</param>
/// <param name="Decision">The replica count change, or null.</param>
/// <param name="Problem">The new problem, or null.</param>
internal sealed record ScalingWrite(Service Service, ScalingDecision? Decision, ScalingProblem? Problem) : MachineOutput
{
    /// <summary>Gets the slots to keep when scaling down.</summary>
    public IReadOnlyList<ulong> BusySlots { get; init; } = [];

    /// <summary>Gets a service's scaling status and history.</summary>
    public static ScalingStatus ReadStatus(IStoreReader state, string serviceId) =>
        ManagerRecords.ReadScaling(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScalingKind, serviceId)));

    /// <summary>
    /// Determines whether autoscaling made every change to a service since a given version. Such changes must not cause a version conflict
    /// for users.
    /// </summary>
    public static bool HasOnlyScaledSince(IStoreReader state, Service service, ulong version)
    {
        ScalingStatus status = ReadStatus(state, service.Id);
        return IsLastChange(status, service) && version >= status.VersionBefore && version < status.VersionAfter;
    }

    /// <summary>Writes the change.</summary>
    /// <returns>False if there is nothing to write, for example because a user has changed the service since the decision.</returns>
    public bool Apply(IStoreTransaction tx, ServiceAdmission admission)
    {
        if (tx.Get<Service>(Service.Id) is not { } stored || !Equals(stored.SpecVersion, Service.SpecVersion))
        {
            return false;
        }

        ScalingStatus status = ReadStatus(tx, stored.Id);
        if (
            Decision is not null
            && stored.Spec.Replicated.Replicas == Decision.FromReplicas
            && ScaledReplicas.FindRange(stored.Spec) is not null
        )
        {
            status.VersionBefore = IsLastChange(status, stored) ? status.VersionBefore : stored.Meta.Version.Index;
            status.VersionAfter = tx.EntryIndex;
            status.SpecVersion = stored.SpecVersion?.Index ?? 0;
            status.BusySlots.Clear();
            status.BusySlots.Add(BusySlots);
            status.Decisions.Add(Decision.WithDecidedAt(tx.Now));
            if (status.Decisions.Count > ManagerRecords.MaxScalingDecisions)
            {
                status.Decisions.RemoveAt(0);
            }

            admission.Write(tx, new SpecRequest(SpecCause.Scaling, stored, ScaledReplicas.WithChosen(stored.Spec, Decision.ToReplicas)));
        }
        else if (Problem is not null && Problem.Kind != status.ProblemKind)
        {
            status.ProblemKind = Problem.Kind;
            status.Problem = Problem.Text;
            status.ProblemSince = Problem.Kind.Length > 0 ? tx.Now : null;
        }
        else
        {
            return false;
        }

        string name = ManagerRecords.GetName(ManagerRecords.ScalingKind, stored.Id);
        if (tx.GetByName<Resource>(name) is { } resource)
        {
            tx.Update(resource.WithPayload(Payloads.Pack(status)));
            return true;
        }

        ManagedKinds.EnsureExists(tx, ManagerRecords.ScalingKind, "Autoscaling decisions. Maintained by the managers.");
        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = ManagerRecords.ScalingKind,
                Payload = Payloads.Pack(status),
            }
        );
        return true;
    }

    // If a user's change shares a log entry with a scaling decision, only the spec version reveals it.
    private static bool IsLastChange(ScalingStatus status, Service service) =>
        status.VersionAfter == service.Meta?.Version?.Index && status.SpecVersion == (service.SpecVersion?.Index ?? 0);
}

/// <summary>A problem that prevents a service from scaling properly.</summary>
/// <param name="Kind">Identifies the problem, so that it is reported only once. Empty if there is no problem.</param>
/// <param name="Text">What went wrong and how to fix it, with no trailing period.</param>
internal sealed record ScalingProblem(string Kind, string Text)
{
    public static ScalingProblem None { get; } = new("", "");
}
