// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Updates and removes secrets and configs. Each method runs in a single transaction.</summary>
internal static class SecretAndConfigCommands
{
    public static Secret Update(Secret stored, SecretSpec desired)
    {
        SecretSpec spec = stored.Spec;
        bool isSame = IsSame(spec.Data, desired.Data) && Equals(desired.Templating, spec.Templating) && Equals(desired.Driver, spec.Driver);
        return stored.WithSpec(spec.WithAnnotations(ChangeLabels(spec.Annotations, desired.Annotations, isSame)));
    }

    public static Config Update(Config stored, ConfigSpec desired)
    {
        ConfigSpec spec = stored.Spec;
        bool isSame = IsSame(spec.Data, desired.Data) && Equals(desired.Templating, spec.Templating);
        return stored.WithSpec(spec.WithAnnotations(ChangeLabels(spec.Annotations, desired.Annotations, isSame)));
    }

    public static void Remove(IStoreTransaction tx, Secret stored)
    {
        ServiceReferences.RequireUnused(tx.ServicesBySecret(stored.Id), "secret", stored.Spec?.Annotations?.Name ?? "");

        // Without its secrets, a volume can no longer be attached to a node, and its data would be lost.
        Volume? volume = tx.All<Volume>().FirstOrDefault(v => v.Spec?.Secrets.Any(s => s.Secret == stored.Id) == true);
        ControlRules.DataInUse.Require(volume is null, "secret", stored.Spec?.Annotations?.Name, "volume", volume?.Spec?.Annotations?.Name);
        RequireNoStandaloneUser(tx, stored, "secret");
        tx.Remove<Secret>(stored.Id);
    }

    public static void Remove(IStoreTransaction tx, Config stored)
    {
        ServiceReferences.RequireUnused(tx.ServicesByConfig(stored.Id), "config", stored.Spec?.Annotations?.Name ?? "");
        RequireNoStandaloneUser(tx, stored, "config");
        tx.Remove<Config>(stored.Id);
    }

    private static void RequireNoStandaloneUser(IStoreReader state, IStoreObject stored, string kind)
    {
        ClusterTask? user = state
            .TasksByService("")
            .FirstOrDefault(task => task.MustRun() && task.Spec is { } spec && Uses(spec, stored.Id));
        ControlRules.DataInUse.Require(user is null, kind, stored.Name, "task", user is null ? null : ObjectNaming.GetName(user));
    }

    private static bool Uses(TaskSpec spec, string id) =>
        spec.ResourceReferences.Any(r => r.ResourceId == id)
        || (
            spec.Container is { } container
            && (container.Secrets.Any(s => s.SecretId == id) || container.Configs.Any(c => c.ConfigId == id))
        );

    // Secret data is redacted from responses, so empty data in a round-tripped spec means unchanged.
    private static bool IsSame(ByteString stored, ByteString desired) => desired.IsEmpty || desired.Equals(stored);

    private static Annotations ChangeLabels(Annotations stored, Annotations? desired, bool isContentSame)
    {
        ControlRules.DataFixed.Require(isContentSame && desired?.Name == stored.Name);

        // Services that follow the latest version find it by these labels.
        ControlRules.DataVersionFixed.Require(
            DataVersion.IsValid(desired!) && DataVersion.Of(desired!).Number == DataVersion.Of(stored).Number,
            DataVersion.NameLabel,
            DataVersion.NumberLabel
        );
        return stored.WithLabels(desired!.Labels);
    }
}
