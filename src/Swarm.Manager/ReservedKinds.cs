// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A manager's view of the resource kinds that only their owning feature may write. Thread-safe.</summary>
/// <remarks>
/// Unless a feature is built in, its rules are also stored as labels on the kind's <see cref="Extension"/>, so that a manager without the
/// feature can enforce them.
/// </remarks>
internal sealed class ReservedKinds
{
    public const string OwnerLabel = "swarm.ext.v1.feature";

    private const string PrivateLabel = OwnerLabel + ".private";
    private const string BackupLabel = OwnerLabel + ".backup";
    private const int MaxNameLength = 63;
    private const int MaxNamedFeatures = 10;

    private readonly Dictionary<string, (ManagerFeature Owner, Annotations Rules)> _kinds = new(StringComparer.OrdinalIgnoreCase);

    /// <exception cref="ArgumentException">A declaration is invalid.</exception>
    public ReservedKinds(IReadOnlyList<ManagerFeature> features)
    {
        Features = features;
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (ManagerFeature feature in features)
        {
            if (!UntrustedText.IsPrintable(feature.Name ?? "", MaxNameLength) || !names.Add(feature.Name!))
            {
                throw new ArgumentException(
                    $"{feature.GetType().Name} is named '{feature.Name}'. Use a unique name of 1 to {MaxNameLength} characters."
                );
            }

            foreach ((string kind, bool isBackedUp, bool isPrivate) in feature.Declared.Kinds)
            {
                Add(kind, feature, isBackedUp, isPrivate);
            }
        }
    }

    /// <summary>Gets all of the manager's features.</summary>
    public IReadOnlyList<ManagerFeature> Features { get; }

    /// <summary>Gets the runner for the features' backup rules.</summary>
    public BackupHooks Hooks { get; } = new();

    /// <summary>Checks whether a kind belongs to a feature, even one that this manager lacks. Ignores case.</summary>
    public bool Contains(IStoreReader state, string kind) => FindRules(state, kind) is not null;

    /// <summary>Checks whether an object is a reserved kind or one of its resources.</summary>
    public bool Contains(IStoreObject o) =>
        o switch
        {
            Resource resource => _kinds.ContainsKey(resource.Kind),
            Extension extension => _kinds.ContainsKey(o.Name) || Has(extension.Annotations, OwnerLabel),
            _ => false,
        };

    /// <summary>Gets the feature that owns a resource, if this manager has it.</summary>
    public ManagerFeature? FindFeature(Resource resource) => _kinds.TryGetValue(resource.Kind, out var known) ? known.Owner : null;

    /// <summary>Converts a kind or resource to its backup form, or returns null if it is excluded from backups.</summary>
    public IStoreObject? ToBackup(IStoreReader state, IStoreObject o)
    {
        var resource = o as Resource;
        if (FindRules(state, resource?.Kind ?? o.Name) is { } rules && !Has(rules, BackupLabel))
        {
            return null;
        }

        return resource is not null && FindFeature(resource) is { } feature ? Hooks.ToBackup(feature, resource) : o;
    }

    /// <summary>Gets a resource as a read-only client sees it.</summary>
    public Resource WithoutPrivateData(IStoreReader state, Resource resource)
    {
        // A watch can replay resources of a kind that has since been removed, along with its rules.
        Annotations? stored = state.GetByName<Extension>(resource.Kind)?.Annotations;
        bool isPrivate = _kinds.TryGetValue(resource.Kind, out var known) ? Has(known.Rules, PrivateLabel) : stored is null;
        return isPrivate || Has(stored, PrivateLabel) ? resource.WithPayload(null) : resource;
    }

    /// <summary>
    /// Lists the features that have stored resources but aren't installed on this manager, or returns an empty string if there are none.
    /// </summary>
    public string DescribeMissing(IStoreReader state)
    {
        IEnumerable<string> missing = state
            .All<Extension>()
            .Select(static kind => kind.Annotations)
            .Where(rules => Has(rules, OwnerLabel) && !IsInstalled(rules) && state.ResourcesByKind(rules.Name).Any())
            .DistinctBy(static rules => rules.Labels[OwnerLabel])
            .Select(static rules => $"feature '{rules.Labels[OwnerLabel]}' (kind {rules.Name})");
        return UntrustedText.Sanitize(string.Join(", ", missing.Take(MaxNamedFeatures)));
    }

    /// <summary>Stores a kind with its current rules and returns it, or returns null if the feature doesn't own the kind.</summary>
    public Extension? Define(IStoreTransaction tx, string kind, ManagerFeature feature)
    {
        if (!_kinds.TryGetValue(kind, out var known) || known.Owner != feature || known.Rules.Name != kind)
        {
            return null;
        }

        if (tx.GetByName<Extension>(kind) is not { } stored)
        {
            tx.Create(new Extension { Id = tx.Ids.NewId(), Annotations = known.Rules });
        }
        else if (known.Rules.Equals(stored.Annotations))
        {
            return stored;
        }
        else
        {
            if (Has(stored.Annotations, OwnerLabel) && !IsInstalled(stored.Annotations))
            {
                return null;
            }

            tx.Update(stored.WithAnnotations(known.Rules));
        }

        return tx.GetByName<Extension>(kind);
    }

    private static bool Has(Annotations? rules, string label) => rules is not null && rules.Labels.ContainsKey(label);

    private bool IsInstalled(Annotations stored) =>
        _kinds.TryGetValue(stored.Name, out var known) && known.Rules.Labels[OwnerLabel] == stored.Labels[OwnerLabel];

    private Annotations? FindRules(IStoreReader state, string kind)
    {
        if (_kinds.TryGetValue(kind, out var known))
        {
            return known.Rules;
        }

        Annotations? stored = state.GetByName<Extension>(kind)?.Annotations;
        return Has(stored, OwnerLabel) ? stored : null;
    }

    private void Add(string kind, ManagerFeature feature, bool isBackedUp, bool isPrivate)
    {
        var rules = new Annotations { Name = kind, Labels = { [OwnerLabel] = feature.Name } };
        if (isPrivate)
        {
            rules.Labels[PrivateLabel] = "true";
        }

        if (isBackedUp)
        {
            rules.Labels[BackupLabel] = "true";
        }

        if (!UntrustedText.IsPrintable(kind, MaxNameLength) || !_kinds.TryAdd(kind, (feature, rules)))
        {
            throw new ArgumentException(
                $"Feature '{feature.Name}' declares the kind '{kind}', which is taken or invalid. "
                    + $"Use a unique name of 1 to {MaxNameLength} characters."
            );
        }
    }
}
