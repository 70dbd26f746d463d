// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The output of <c>inspect</c> for updates, rollbacks, restarts and health checks. Only existing settings are shown.</summary>
internal static class PolicyFields
{
    /// <summary>Adds the settings for an update or a rollback.</summary>
    /// <param name="fields">The list of fields.</param>
    /// <param name="name">The heading.</param>
    /// <param name="config">The settings; null for none.</param>
    public static void Add(FieldList fields, string name, UpdateConfig? config)
    {
        if (config is null)
        {
            return;
        }

        fields.AddHeading(name);
        fields.Add(" Parallelism", config.Parallelism == 0 ? "all" : config.Parallelism.ToString(CultureInfo.InvariantCulture));
        fields.Add(" Delay", Format(config.Delay, TimeSpan.Zero));
        fields.Add(" Monitor", Format(config.Monitor, SwarmDefaults.UpdateMonitor));
        fields.Add(" Max Failure Ratio", config.MaxFailureRatio.ToString(CultureInfo.InvariantCulture));
        fields.Add(" On Failure", Wire.Name(config.FailureAction));
        fields.Add(" Order", Wire.Name(config.Order));
    }

    /// <summary>Adds the rules for restarts.</summary>
    /// <param name="fields">The list of fields.</param>
    /// <param name="policy">The rules; null for none.</param>
    /// <param name="indent">The indentation of each name.</param>
    public static void Add(FieldList fields, RestartPolicy? policy, string indent)
    {
        if (policy is null)
        {
            return;
        }

        fields.AddHeading(indent + "Restart");
        fields.Add(indent + " Condition", Wire.Name(policy.Condition));
        fields.Add(indent + " Delay", Format(policy.Delay, SwarmDefaults.RestartDelay));
        fields.AddIfSet(indent + " Max Attempts", policy.MaxAttempts == 0 ? "" : policy.MaxAttempts.ToString(CultureInfo.InvariantCulture));
        fields.AddIfSet(indent + " Window", Format(policy.Window));
    }

    /// <summary>Adds the settings for the health check of a container.</summary>
    /// <param name="fields">The list of fields.</param>
    /// <param name="health">The settings; null for the health check of the image.</param>
    /// <param name="indent">The indentation of each name.</param>
    public static void Add(FieldList fields, HealthConfig? health, string indent)
    {
        if (health is null)
        {
            return;
        }

        fields.AddHeading(indent + "Health Check");
        fields.Add(indent + " Command", health.Test.Count == 0 ? "of the image" : string.Join(' ', health.Test));
        fields.AddIfSet(indent + " Interval", Format(health.Interval));
        fields.AddIfSet(indent + " Timeout", Format(health.Timeout));
        fields.AddIfSet(indent + " Retries", health.Retries == 0 ? "" : health.Retries.ToString(CultureInfo.InvariantCulture));
        fields.AddIfSet(indent + " Start Period", Format(health.StartPeriod));
        fields.AddIfSet(indent + " Start Interval", Format(health.StartInterval));
    }

    private static string Format(Duration? duration) => duration is null ? "" : Format(duration, TimeSpan.Zero);

    private static string Format(Duration? duration, TimeSpan unset) => GoDuration.Format(duration.OrDefault(unset));
}
