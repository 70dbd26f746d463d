// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Validates container specs without accessing the store.</summary>
internal static class ContainerSpecValidator
{
    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="acceptNames">Whether secrets and configs may be referenced by name alone.</param>
    public static void Validate(ContainerSpec spec, bool acceptNames)
    {
        SpecRules.ImagePresent.Require(spec.Image.Length > 0);
        SpecRules.ImageForm.Require(ImageReference.IsValid(spec.Image), spec.Image);
        SpecRules.StopSignal.Require(
            spec.StopSignal.Length == 0 || Signals.GetNumber(spec.StopSignal) is not null,
            "ContainerSpec",
            spec.StopSignal
        );
        SpecRules.StopGrace.Require(
            CommonValidator.ToTimeSpan(spec.StopGracePeriod, "stop grace period") is not { Ticks: < 0 },
            "ContainerSpec"
        );
        CommonValidator.Known(spec.Isolation, "isolation");

        // An unset variable in a Compose file gives an empty value, which is ignored.
        foreach (string server in spec.DnsConfig?.Nameservers ?? [])
        {
            SpecRules.DnsServer.Require(server.Length == 0 || AddressText.IsPlain(server), server);
        }

        Mounts(spec.Mounts);
        Health(spec.Healthcheck);
        References(spec, acceptNames);
    }

    private static void Mounts(IEnumerable<Mount> mounts)
    {
        var targets = new HashSet<string>(StringComparer.Ordinal);
        foreach (Mount mount in mounts)
        {
            CommonValidator.Known(mount.Type, "mount type");
            SpecRules.MountTarget.Require(mount.Target.Length > 0);
            SpecRules.MountDuplicate.Require(targets.Add(mount.Target), mount.Target);
            bool needsSource = mount.Type is Mount.Types.Type.Bind or Mount.Types.Type.Cluster or Mount.Types.Type.Npipe;
            string type = mount.Type.ToString().ToLowerInvariant();
            SpecRules.MountSource.Require(!needsSource || mount.Source.Length > 0, type, mount.Target);
            SpecRules.MountSize.Require(mount.TmpfsOptions is not { SizeBytes: < 0 }, mount.Target);
            SpecRules.MountClusterVolume.Require(
                mount.Type == Mount.Types.Type.Cluster || !mount.Source.StartsWith(ClusterVolumes.GroupPrefix, StringComparison.Ordinal),
                mount.Source,
                type
            );
        }
    }

    private static void Health(HealthConfig? health)
    {
        if (health is null)
        {
            return;
        }

        HealthTime(health.Interval, "Interval");
        HealthTime(health.Timeout, "Timeout");
        HealthTime(health.StartPeriod, "StartPeriod");
        HealthTime(health.StartInterval, "StartInterval");
        SpecRules.HealthRetries.Require(health.Retries >= 0);
    }

    private static void HealthTime(Duration? duration, string what)
    {
        TimeSpan time = CommonValidator.ToTimeSpan(duration, what) ?? TimeSpan.Zero;
        SpecRules.HealthTime.Require(time == TimeSpan.Zero || time >= TimeSpan.FromMilliseconds(1), what);
    }

    private static void References(ContainerSpec spec, bool acceptNames)
    {
        var files = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (SecretReference secret in spec.Secrets)
        {
            Reference("secret", secret.SecretId, secret.SecretName, acceptNames);
            SpecRules.SecretTargetPresent.Require(secret.File is not null, "secret");
            Target("secret", secret.SecretName, secret.File!, files);
        }

        files.Clear();
        foreach (ConfigReference config in spec.Configs)
        {
            Reference("config", config.ConfigId, config.ConfigName, acceptNames);
            SpecRules.SecretTargetPresent.Require(config.TargetCase != ConfigReference.TargetOneofCase.None, "config");
            if (config.File is not null)
            {
                Target("config", config.ConfigName, config.File, files);
            }
        }
    }

    private static void Reference(string kind, string id, string name, bool acceptNames)
    {
        SpecRules.SecretReference.Require(acceptNames || id.Length > 0, kind, "no ID provided");
        SpecRules.SecretReference.Require(name.Length > 0, kind, "no name provided");
    }

    private static void Target(string kind, string name, FileTarget file, Dictionary<string, string> files)
    {
        // As in Docker, paths such as ../x are allowed, but directory paths are not.
        SpecRules.SecretFileName.Require(file.Name.TrimEnd('/').Split('/')[^1] is not ("" or "." or ".."), kind);
        SpecRules.SecretTarget.Require(files.TryAdd(file.Name, name), kind, files.GetValueOrDefault(file.Name), name, file.Name);
    }
}
