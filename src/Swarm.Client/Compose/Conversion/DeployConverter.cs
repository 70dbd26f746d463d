// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Specs;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using UpdateOrder = Swarm.Api.UpdateConfig.Types.UpdateOrder;

namespace Swarm.Compose;

/// <summary>Converts the section <c>deploy</c> of a service: its mode, resources, placement, restarts and updates.</summary>
internal static class DeployConverter
{
    /// <summary>Sets the policies of a service.</summary>
    /// <param name="service">The long form of the service.</param>
    /// <param name="deploy">Its section <c>deploy</c>.</param>
    /// <param name="spec">The spec. It changes.</param>
    /// <exception cref="Swarm.Core.SwarmException">A value is not valid.</exception>
    public static void Apply(ComposeMap service, ComposeMap deploy, ServiceSpec spec)
    {
        SetMode(deploy, spec);
        spec.Update = ConvertUpdate(deploy.Map("update_config"));
        spec.Rollback = ConvertUpdate(deploy.Map("rollback_config"));
        spec.Task.Restart = deploy.Map("restart_policy") is { } policy ? ConvertRestart(policy) : ConvertRestart(service.Text("restart"));
        spec.Task.Placement = ConvertPlacement(deploy.Map("placement") ?? ComposeMap.Empty);
        spec.Task.Resources = new ResourceRequirements
        {
            Limits = ConvertResources(deploy.Map("resources")?.Map("limits")),
            Reservations = ConvertResources(deploy.Map("resources")?.Map("reservations")),
        };
    }

    /// <summary>Gets a duration.</summary>
    /// <returns>The duration. Null if there is none.</returns>
    public static Duration? GetTime(ComposeMap map, string key) =>
        map.Find(key) is ComposeScalar time ? Duration.FromTimeSpan(time.Parse(GoDuration.Parse)) : null;

    private static void SetMode(ComposeMap deploy, ServiceSpec spec)
    {
        string mode = deploy.Text("mode");
        ulong replicas = deploy.Parse("replicas", ComposeText.ParseNumber, 1UL);
        if (mode is "global" or "global-job" && deploy.Find("replicas") is { } given)
        {
            throw given.Reject($"the mode {mode} has one task on each node: remove this key, or use another mode");
        }

        new ServiceBuilder(spec).Mode(mode, replicas);
    }

    private static UpdateConfig? ConvertUpdate(ComposeMap? config)
    {
        if (config is null)
        {
            return null;
        }

        TimeSpan monitor = config.Parse("monitor", GoDuration.Parse, TimeSpan.Zero);
        return new UpdateConfig
        {
            Parallelism = config.Parse("parallelism", ComposeText.ParseNumber, 1UL),
            Delay = GetTime(config, "delay") ?? new Duration(),

            // As in Docker, 0 means the default time.
            Monitor = monitor == TimeSpan.Zero ? null : Duration.FromTimeSpan(monitor),
            MaxFailureRatio = config.Parse("max_failure_ratio", SpecText.ParseRatio, 0F),
            FailureAction = config.Word("failure_action", FailureAction.Pause),
            Order = config.Word("order", UpdateOrder.StopFirst),
        };
    }

    private static RestartPolicy ConvertRestart(ComposeMap policy) => new()
    {
        Condition = policy.Word("condition", Condition.Any),
        Delay = GetTime(policy, "delay"),
        MaxAttempts = policy.Parse("max_attempts", ComposeText.ParseNumber, 0UL),
        Window = GetTime(policy, "window"),
    };

    // The key "restart" is for containers on one machine. It has an effect if there is no policy for the cluster.
    private static RestartPolicy? ConvertRestart(string restart) => restart.Split(':') switch
    {
        ["no"] => new RestartPolicy { Condition = Condition.None },
        ["always" or "unless-stopped"] => new RestartPolicy { Condition = Condition.Any },
        ["on-failure"] => new RestartPolicy { Condition = Condition.OnFailure },
        ["on-failure", var attempts] => new RestartPolicy { Condition = Condition.OnFailure, MaxAttempts = ComposeText.ParseNumber(attempts) },
        _ => null,
    };

    private static Placement ConvertPlacement(ComposeMap placement)
    {
        var converted = new Placement
        {
            Constraints = { placement.Texts("constraints") },
            MaxReplicas = placement.Parse("max_replicas_per_node", ComposeText.ParseNumber, 0UL),
        };
        foreach (ComposeMap preference in placement.List("preferences").Cast<ComposeMap>())
        {
            converted.Preferences.Add(new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = preference.Text("spread") } });
        }

        return converted;
    }

    private static Resources? ConvertResources(ComposeMap? section)
    {
        if (section is null)
        {
            return null;
        }

        var resources = new Resources
        {
            NanoCpus = section.Parse("cpus", SpecText.ParseCpus, 0L),
            MemoryBytes = section.Parse("memory", SpecText.ParseBytes, 0L),
        };
        foreach (ComposeMap item in section.List("generic_resources").Cast<ComposeMap>())
        {
            ComposeMap count = item.Map("discrete_resource_spec") ?? throw item.Reject("the key discrete_resource_spec is missing");
            resources.Generic.Add(new GenericResource
            {
                DiscreteResourceSpec = new DiscreteGenericResource
                {
                    Kind = count.Text("kind"), Value = count.Parse("value", ComposeText.ParseSigned, 0L),
                },
            });
        }

        return resources;
    }
}
