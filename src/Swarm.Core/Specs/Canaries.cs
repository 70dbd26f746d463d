// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Core.Internal;

/// <summary>Pure functions for canary updates, which replace a few tasks and then wait for promotion.</summary>
/// <remarks>
/// Settings are stored as labels. Progress is stored as the UPDATING state plus a <see cref="StatusReason"/>, so it survives leader
/// changes.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Canaries
{
    /// <summary>The label that sets the number of canaries. 0 disables them.</summary>
    internal static readonly TypedLabel<int> Label = TypedLabel.Number("swarm.update.canary", 0, 1_000_000, "a number of tasks, such as 1");

    /// <summary>
    /// The label that sets how long canaries must run without failing to be promoted. <c>0s</c> disables automatic promotion.
    /// </summary>
    internal static readonly TypedLabel<TimeSpan> PromoteAfterLabel = TypedLabel.Duration(
        "swarm.update.promote-after",
        TimeSpan.Zero,
        TimeSpan.FromDays(30),
        "a duration of at most 720h, such as 10m"
    );

    /// <summary>Gets the number of canaries per update.</summary>
    public static int GetCount(ServiceSpec? spec) => Label.Get(spec?.Annotations) ?? 0;

    /// <summary>Gets whether a service's canaries have been promoted.</summary>
    public static bool ArePromoted(Service service) => service.UpdateStatus.GetReason() == StatusReason.CanariesPromoted;

    /// <summary>Gets whether a service's canaries are still being evaluated or its canary update has failed.</summary>
    public static bool AreActiveOrFailed(Service service) =>
        service.HasActiveCanaries() || (service.UpdateStatus?.State == State.Paused && GetCount(service.Spec) > 0);

    /// <summary>Gets whether switching between two specs leaves all existing tasks valid, in which case no canaries are needed.</summary>
    public static bool HasSameTasks(this ServiceSpec spec, ServiceSpec other) =>
        SpecNormalizer.HasSameWork(SpecNormalizer.WithoutPullOptions(spec.Task), SpecNormalizer.WithoutPullOptions(other.Task))
        && (spec.Task?.Placement ?? new()).Equals(other.Task?.Placement ?? new())
        && (spec.Endpoint ?? new()).Equals(other.Endpoint ?? new())
        && PublishedService.GetGatewayPort(spec) == PublishedService.GetGatewayPort(other);

    /// <summary>
    /// Checks a requested spec against the canary rules. Called by managers, and by deployments before they change anything.
    /// </summary>
    /// <param name="spec">The requested spec.</param>
    /// <param name="stored">The existing service, or null for a new one.</param>
    /// <exception cref="SwarmException">
    /// The spec has more canaries than replicas, or an earlier update's canaries have not been promoted.
    /// </exception>
    public static void Check(ServiceSpec spec, Service? stored)
    {
        string name = spec.Annotations.Name;
        if (
            stored is not null
            && stored.HasActiveCanaries()
            && !spec.HasSameTasks(stored.Spec)
            && stored.PreviousSpec?.HasSameTasks(spec) != true
        )
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"service {name} cannot be updated while its canaries are awaiting promotion. First run \"swarmctl service promote "
                    + $"{name}\" or \"swarmctl service rollback {name}\" (in C#: Services.PromoteAsync or RollBackAsync)"
            );
        }

        int count = GetCount(spec);
        ulong replicas = (ulong?)ScaledReplicas.FindRange(spec)?.Max ?? spec.Replicated?.Replicas ?? 0;
        if (replicas > 0 && (ulong)count > replicas)
        {
            bool onlyScales = stored is not null && spec.HasSameTasks(stored.Spec) && count == GetCount(stored.Spec);
            SwarmException.Require(
                onlyScales,
                $"service {name} cannot have more canaries ({count}) than replicas ({replicas}): lower --update-canary, "
                    + $"or the label {Label.Name}"
            );
        }
    }

    internal static void Validate(ServiceSpec spec)
    {
        TypedLabel.RequireKnown(spec.Annotations, "swarm.update.", Label.Name, PromoteAfterLabel.Name);
        int? count = Label.Validate(spec.Annotations?.Labels);
        SwarmException.Require(
            count is null || !BatchJobRuns.IsBatchJob(spec),
            "a batch job cannot have canaries because it has no rolling updates: remove the setting"
        );
        if (PromoteAfterLabel.Validate(spec.Annotations?.Labels) is { } time)
        {
            SwarmException.Require(
                count is not null,
                $"there are no canaries to promote after {PromoteAfterLabel.Format(time)}: set the canary count with --update-canary or "
                    + $"the label {Label.Name}"
            );
        }
    }
}
