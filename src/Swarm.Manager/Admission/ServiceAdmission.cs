// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The single entry point for changing a service's spec. Like Kubernetes admission control, it runs all mutating rules and then all
/// validating rules. Thread-safe.
/// </summary>
/// <remarks>Rules that don't depend on other objects are in <c>SpecValidator</c>, which runs when a user submits the spec.</remarks>
/// <param name="features">The manager's features, whose rules run after the ones in this class.</param>
/// <param name="managers">The cluster's managers, whose ports services cannot publish.</param>
internal sealed class ServiceAdmission(IReadOnlyList<ManagerFeature> features, ManagerStatusList managers)
{
    public IReadOnlyList<BuiltInFeature> Features { get; } = [.. features.OfType<BuiltInFeature>()];

    public ReservedKinds Kinds { get; } = new(features);

    public ManagerStatusList Managers => managers;

    public TaskCapacity Capacity { get; init; } = new();

    /// <summary>Runs the admission rules and writes the service.</summary>
    /// <returns>The written service.</returns>
    /// <exception cref="SwarmException">A rule rejected the spec.</exception>
    public Service Write(IStoreTransaction tx, SpecRequest change) => Store(tx, Admit(tx, change));

    /// <summary>Writes the service if the admission rules accept the spec. Use this when there is no caller to receive an error.</summary>
    /// <returns>False if a rule rejected the spec, in which case nothing was written.</returns>
    public bool TryWrite(IStoreTransaction tx, SpecRequest change, [NotNullWhen(false)] out string? reason)
    {
        reason = null;
        try
        {
            change = Admit(tx, change);
        }
        catch (SwarmException rejection)
        {
            reason = rejection.Message;
            return false;
        }

        Store(tx, change);
        return true;
    }

    /// <summary>Runs the admission rules without writing anything.</summary>
    /// <returns>The change with the spec to store.</returns>
    /// <exception cref="SwarmException">A rule rejected the spec.</exception>
    public SpecRequest Admit(IStoreReader state, SpecRequest change)
    {
        change = change with { Managers = managers.Members };

        // Leave restored specs unchanged. An interrupted restore can resume only if the stored services match the backup.
        if (change.Cause != SpecCause.Restore)
        {
            change = Adjust(state, change);
        }

        SpecViolations violations = FindViolations(state, change);
        if (!violations.IsEmpty && !change.IsFromUser)
        {
            violations.RemoveAll(FindOldViolations(state, change));
        }

        violations.ThrowIfAny();

        // The leader's own changes stay within what was admitted, and a failed update must always be able to roll back.
        if (change.Cause is SpecCause.Create or SpecCause.Update or SpecCause.Rollback or SpecCause.Restore)
        {
            Capacity.Require(state, change.Spec, change.StoredSpec);
        }

        return change;
    }

    private SpecRequest Adjust(IStoreReader state, SpecRequest change)
    {
        change = ServiceReferences.ResolveNetworks(state, change);
        if (change.Cause is SpecCause.Create or SpecCause.Update)
        {
            change = change with { Spec = NodeCapabilities.WithConstraints(change.Spec) };
        }

        foreach (BuiltInFeature feature in Features)
        {
            change = feature.AdjustSpec(state, change);
        }

        return PreserveStoredForm(change);
    }

    private SpecViolations FindViolations(IStoreReader state, SpecRequest change)
    {
        var violations = new SpecViolations();
        CheckNameAndMode(state, change, violations);
        ServiceReferences.CheckNetworks(state, change, violations);
        PortChecks.CheckAvailable(state, change, violations);
        PortChecks.CheckUnreserved(state, change, violations);
        ServiceReferences.CheckSecretsAndConfigs(state, change, violations);
        ServiceReferences.CheckStartOrder(state, change, violations);
        CheckDeprecatedNetworks(change, violations);
        if (change.Cause is SpecCause.Create or SpecCause.Update)
        {
            violations.Collect(() => Canaries.Check(change.Spec, change.StoredSpec is null ? null : change.Service));
        }

        foreach (BuiltInFeature feature in Features)
        {
            violations.Collect(() => feature.CheckSpec(state, change));
        }

        return violations;
    }

    // A service can become invalid without a spec change, or come from SwarmKit, which has fewer rules. Existing violations must not
    // prevent scaling or restoring it. Kubernetes calls this validation ratcheting.
    private SpecViolations FindOldViolations(IStoreReader state, SpecRequest change) =>
        change.Backup is { } backup
            ? FindViolations(backup, change with { Managers = [] })
            : FindViolations(state, change with { Spec = change.Service.Spec });

    private static SpecRequest PreserveStoredForm(SpecRequest change)
    {
        if (change.Cause != SpecCause.Update)
        {
            return change;
        }

        ServiceSpec spec = change.Spec.Clone();
        SpecNormalizer.Keep(spec, change.Service.Spec);
        return change with { Spec = spec };
    }

    private static void CheckNameAndMode(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        string name = change.Spec.Annotations.Name;
        if (change.StoredSpec is { } stored)
        {
            violations.Require(ControlRules.ServiceRename, name == stored.Annotations.Name);
            violations.Require(ControlRules.ServiceModeFixed, change.Spec.ModeCase == stored.ModeCase);
            return;
        }

        Service? other = state.GetByName<Service>(name);
        violations.Require(ControlRules.NameFree, other is null || other.Id == change.Service.Id, "service", name);
    }

    private static void CheckDeprecatedNetworks(SpecRequest change, SpecViolations violations)
    {
        if (change.Cause != SpecCause.Update)
        {
            return;
        }

        ServiceSpec stored = change.Service.Spec;
#pragma warning disable CS0612 // This rule validates the deprecated wire field.
        bool isUnchanged = change.Spec.Networks.Equals(stored.Networks);
#pragma warning restore CS0612
        violations.Require(ControlRules.ServiceNetworksMoved, isUnchanged || !change.Spec.Task.Networks.Equals(stored.Task.Networks));
    }

    private static Service Store(IStoreTransaction tx, SpecRequest change)
    {
        Service service = SpecVersions.Advance(tx, change);
        switch (change.Cause)
        {
            case SpecCause.Create:
                tx.Create(service);
                break;
            case SpecCause.Restore:
                tx.Restore(service);
                break;
            default:
                tx.Update(service);
                break;
        }

        return service;
    }
}
