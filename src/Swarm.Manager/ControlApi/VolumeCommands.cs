// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using SpecValidator = Swarm.Core.Internal.SpecValidator;

namespace Swarm.Manager;

/// <summary>
/// Creates, updates and removes cluster volumes. The leader calls the storage plugin asynchronously to provision or delete the storage.
/// </summary>
internal static class VolumeCommands
{
    /// <summary>Creates a volume from a validated spec and returns its ID.</summary>
    public static string Create(IStoreTransaction tx, VolumeSpec spec, string? newId = null)
    {
        RequestedObjects.RequireFreeName<Volume>(tx, spec.Annotations.Name);
        string[] missing = [.. spec.Secrets.Select(static s => s.Secret).Where(id => tx.Get<Secret>(id) is null)];
        ControlRules.SecretFound.Require(missing.Length == 0, string.Join(", ", missing));
        ServiceReferences.RequireNoKeys(spec.Secrets.Select(s => tx.Get<Secret>(s.Secret)!));
        Secret? driven = spec.Secrets.Select(s => tx.Get<Secret>(s.Secret)).FirstOrDefault(static s => s?.Spec?.Driver is not null);
        ControlRules.VolumeSecretDriver.Require(driven is null, driven?.Spec?.Annotations?.Name);
        string id = newId ?? tx.Ids.NewId();
        tx.Create(new Volume { Id = id, Spec = spec });
        return id;
    }

    public static Volume Update(Volume stored, VolumeSpec desired)
    {
        SpecValidator.Validate(desired);
        RequireImmutableFieldsUnchanged(stored.Spec, desired);
        VolumeSpec spec = stored.Spec.WithAnnotations(stored.Spec.Annotations.WithLabels(desired.Annotations.Labels));
        spec.Availability = desired.Availability;
        return stored.WithSpec(spec);
    }

    public static void Remove(IStoreTransaction tx, Volume stored, bool force)
    {
        if (force)
        {
            // A last resort for when the plugin is gone. The underlying data is not deleted.
            tx.Remove<Volume>(stored.Id);
            return;
        }

        ControlRules.VolumeInUse.Require(stored.PublishStatus.Count == 0);
        Volume removed = stored.ShallowCopy();
        removed.PendingDelete = true;
        tx.Update(removed);
    }

    private static void RequireImmutableFieldsUnchanged(VolumeSpec stored, VolumeSpec desired)
    {
        (string Field, bool IsSame)[] fields =
        [
            ("Name", desired.Annotations?.Name == stored.Annotations?.Name),
            ("Group", desired.Group == stored.Group),
            ("AccessibilityRequirements", Equals(desired.AccessibilityRequirements, stored.AccessibilityRequirements)),
            ("Driver", Equals(desired.Driver, stored.Driver)),
            ("AccessMode", Equals(desired.AccessMode, stored.AccessMode)),
            ("Secrets", desired.Secrets.Equals(stored.Secrets)),
            ("CapacityRange", Equals(desired.CapacityRange, stored.CapacityRange)),
        ];
        foreach ((string field, bool isSame) in fields)
        {
            ControlRules.VolumeFixed.Require(isSame, field);
        }
    }
}
