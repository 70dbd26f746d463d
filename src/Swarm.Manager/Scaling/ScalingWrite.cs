// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A write that stores a decision or a problem of scaling. It starts no update, and adds no revision to the history.</summary>
/// <param name="Service">The service at the time of the decision.</param>
/// <param name="Decision">The new number of replicas, or null.</param>
/// <param name="Problem">The new problem, or null.</param>
internal sealed record ScalingWrite(Service Service, ScalingDecision? Decision, ScalingProblem? Problem) : MachineOutput
{
    /// <summary>Gets the slots that a step down should keep.</summary>
    public IReadOnlyList<ulong> BusySlots { get; init; } = [];

    /// <summary>Gets what scaling has done with a service.</summary>
    public static ScalingStatus ReadStatus(IStoreReader state, string serviceId) =>
        ScalingRecords.Read(state.GetByName<Resource>(ScalingRecords.GetName(serviceId)));

    /// <summary>Gets whether only decisions of scaling have changed a service since a version. They must not reject the change of a user.</summary>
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
            if (status.Decisions.Count > ScalingRecords.MaxDecisions)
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

        string name = ScalingRecords.GetName(stored.Id);
        if (tx.GetByName<Resource>(name) is { } resource)
        {
            tx.Update(resource.WithPayload(Payloads.Pack(status)));
            return true;
        }

        ManagedKinds.EnsureExists(tx, ScalingRecords.Kind, "Decisions of automatic scaling. The managers write these resources.");
        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = new Annotations { Name = name },
                Kind = ScalingRecords.Kind,
                Payload = Payloads.Pack(status),
            }
        );
        return true;
    }

    // A user can change the service in the same log entry as a decision. Then only the version of the spec shows this.
    private static bool IsLastChange(ScalingStatus status, Service service) =>
        status.VersionAfter == service.Meta?.Version?.Index && status.SpecVersion == (service.SpecVersion?.Index ?? 0);
}

/// <summary>A reason why a service cannot scale as it should.</summary>
/// <param name="Kind">Identifies the problem, so that it is reported only once. Empty if there is no problem.</param>
/// <param name="Text">What happened, then what to do, without the last full stop.</param>
internal sealed record ScalingProblem(string Kind, string Text)
{
    public static ScalingProblem None { get; } = new("", "");
}
