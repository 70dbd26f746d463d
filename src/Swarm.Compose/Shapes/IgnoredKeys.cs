// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>Service keys that have no effect in a cluster. <c>docker stack deploy</c> also ignores or rejects them.</summary>
internal static class IgnoredKeys
{
    private const string Limits = "use deploy.resources";
    private const string NodeOnly = "it applies only to standalone containers";

    private static readonly Dictionary<string, string> _reasons = new(StringComparer.Ordinal)
    {
        ["annotations"] = "use labels",
        ["attach"] = NodeOnly,
        ["blkio_config"] = Limits,
        ["build"] = "a cluster does not build images. Build the image first, and push it to a registry",
        ["cgroup"] = NodeOnly,
        ["cgroup_parent"] = NodeOnly,
        ["cgroupns_mode"] = NodeOnly,
        ["container_name"] = "a service can have several containers, and the cluster assigns their names",
        ["cpu_count"] = Limits,
        ["cpu_percent"] = Limits,
        ["cpu_period"] = Limits,
        ["cpu_quota"] = Limits,
        ["cpu_rt_period"] = Limits,
        ["cpu_rt_runtime"] = Limits,
        ["cpu_shares"] = Limits,
        ["cpuset"] = Limits,
        ["develop"] = NodeOnly,
        ["device_cgroup_rules"] = NodeOnly,
        ["domainname"] = "use hostname",
        ["expose"] = "services on the same network can already reach all of each other's ports",
        ["external_links"] = "use a network that both services join",
        ["gpus"] = "declare the devices as node resources, and use deploy.resources.reservations.generic_resources",
        ["ipc"] = NodeOnly,
        ["label_file"] = "use labels",
        ["links"] = "services on the same network can already resolve each other by name",
        ["mac_address"] = "the cluster assigns task addresses",
        ["mem_swappiness"] = Limits,
        ["memswap_limit"] = Limits,
        ["models"] = NodeOnly,
        ["oom_kill_disable"] = Limits,
        ["pid"] = NodeOnly,
        ["platform"] = "use deploy.placement.constraints, such as node.platform.arch==x86_64",
        ["post_start"] = NodeOnly,
        ["pre_stop"] = NodeOnly,
        ["provider"] = NodeOnly,
        ["pull_refresh_after"] = "the nodes pull an image if they do not have it",
        ["shm_size"] = "use a tmpfs mount at /dev/shm",
        ["use_api_socket"] = NodeOnly,
        ["userns_mode"] = NodeOnly,
        ["uts"] = NodeOnly,
        ["volume_driver"] = "use the volume's driver key",
        ["volumes_from"] = "use volumes that both services mount",
    };

    /// <summary>Gets a shape for each ignored key that drops it with a warning.</summary>
    public static IEnumerable<KeyValuePair<string, Shape>> OfServices =>
        _reasons.Select(static r => KeyValuePair.Create(r.Key, Shapes.Ignored(r.Value)));
}
