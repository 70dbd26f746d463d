// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Compose;

/// <summary>Converts a service's <c>deploy</c> section: mode, resources, placement, and restart and update policies.</summary>
internal static class DeployConverter
{
    /// <summary>Applies the deployment settings to a service spec.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <param name="deploy">The service's <c>deploy</c> section.</param>
    /// <param name="spec">The service spec to modify.</param>
    /// <exception cref="Swarm.Core.SwarmException">A value is invalid.</exception>
    public static void Apply(ComposeMap service, ComposeMap deploy, ServiceSpec spec)
    {
        var builder = new ServiceBuilder(spec);
        SetMode(deploy, builder);
        if (deploy.Map("update_config") is { } update)
        {
            builder.ConfigureUpdate(config => SetUpdate(update, config));
        }

        if (deploy.Map("rollback_config") is { } rollback)
        {
            builder.ConfigureRollback(config => SetUpdate(rollback, config));
        }

        SetRestart(deploy.Map("restart_policy"), service.Text("restart"), builder);
        spec.Task.Placement = ConvertPlacement(deploy.Map("placement") ?? ComposeMap.Empty);
        spec.Task.Resources = new ResourceRequirements
        {
            Limits = ConvertResources(deploy.Map("resources")?.Map("limits")),
            Reservations = ConvertResources(deploy.Map("resources")?.Map("reservations")),
        };
    }

    private static void SetMode(ComposeMap deploy, ServiceBuilder builder)
    {
        string mode = deploy.Text("mode");
        ulong replicas = deploy.Parse("replicas", ComposeText.ParseNumber, 1UL);
        if (mode is "global" or "global-job" && deploy.Find("replicas") is { } given)
        {
            throw given.Reject($"mode {mode} runs one task per node: remove this key, or use another mode");
        }

        builder.Mode(mode, replicas);
    }

    private static void SetUpdate(ComposeMap section, UpdateConfig config)
    {
        config.Parallelism = section.Parse("parallelism", ComposeText.ParseNumber, config.Parallelism);
        config.Delay = GoDuration.ToMessage(section.Time("delay") ?? TimeSpan.Zero);

        // As in Docker, 0 selects the default monitor period.
        config.Monitor = section.Time("monitor") is { } monitor && monitor != TimeSpan.Zero ? GoDuration.ToMessage(monitor) : null;
        config.MaxFailureRatio = section.Parse("max_failure_ratio", SpecParser.ParseRatio, config.MaxFailureRatio);
        config.FailureAction = section.Word("failure_action", config.FailureAction);
        config.Order = section.Word("order", config.Order);
    }

    // The "restart" key is meant for standalone containers, so it applies only if deploy.restart_policy is absent.
    private static void SetRestart(ComposeMap? policy, string restart, ServiceBuilder builder)
    {
        if (policy is not null)
        {
            ulong attempts = policy.Parse("max_attempts", ComposeText.ParseNumber, 0UL);
            builder.Restart(
                SpecParser.ParseEnum<Condition>(policy.Text("condition")),
                policy.Time("delay"),
                attempts,
                policy.Time("window")
            );
            return;
        }

        _ = restart.Split(':') switch
        {
            ["no"] => builder.Restart(Condition.None),
            ["always" or "unless-stopped"] => builder.RestartAlways(),
            ["on-failure"] => builder.RestartOnFailure(),
            ["on-failure", var number] => builder.Restart(Condition.OnFailure, maxAttempts: ComposeText.ParseNumber(number)),
            _ => builder,
        };
    }

    private static Placement ConvertPlacement(ComposeMap placement) =>
        new()
        {
            Constraints = { placement.Texts("constraints") },
            Preferences =
            {
                placement.List("preferences").Cast<ComposeMap>().Select(static p => SpecParser.ToPreference(p.Text("spread"))),
            },
            MaxReplicas = placement.Parse("max_replicas_per_node", ComposeText.ParseNumber, 0UL),
        };

    private static Resources? ConvertResources(ComposeMap? section)
    {
        if (section is null)
        {
            return null;
        }

        var resources = new Resources
        {
            NanoCpus = section.Parse("cpus", SpecParser.ParseCpus, 0L),
            MemoryBytes = section.Parse("memory", SpecParser.ParseBytes, 0L),
        };
        foreach (ComposeMap item in section.List("generic_resources").Cast<ComposeMap>())
        {
            ComposeMap count = item.Map("discrete_resource_spec") ?? throw item.Reject("the key discrete_resource_spec is missing");
            resources.Generic.Add(SpecParser.ToResource(count.Text("kind"), count.Parse("value", ComposeText.ParseSigned, 0L)));
        }

        return resources;
    }
}
