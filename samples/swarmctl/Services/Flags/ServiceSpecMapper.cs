// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// Converts flags to a service spec without contacting the cluster. Secrets, configs and networks are referenced by name, and the client
/// later resolves them to IDs.
/// </summary>
/// <param name="result">The parsed command line.</param>
internal sealed class ServiceSpecMapper(ServiceFlags flags, ParseResult result)
{
    private const string SettingPrefix = "swarm.";

    /// <summary>Gets the network IDs, keyed by name, for updating an existing service. Empty by default.</summary>
    public IReadOnlyDictionary<string, string> NetworkIds { get; init; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Gets the IDs of the secrets and configs to remove from an existing process service. Empty by default.</summary>
    public IReadOnlySet<string> RemovedIds { get; init; } = new HashSet<string>(StringComparer.Ordinal);

    /// <summary>Creates a new spec.</summary>
    /// <exception cref="Swarm.Core.SwarmException">A required flag is missing, or two flags conflict.</exception>
    public ServiceSpec Create()
    {
        bool process = result.GetValue(flags.Runtime) == "process";
        bool image = result.GetValue(flags.Image) is { Length: > 0 };
        Cli.Require(!(process && result.IsSet(flags.Image)), "use --image or --runtime process, not both");
        Cli.Require(
            result.GetValue(flags.Name) is { Length: > 0 } && (image || process),
            "--name and --image are mandatory (for processes: --name, --runtime process and --command)"
        );
        Cli.Require(!process || result.GetValue(flags.Command) is { Length: > 0 }, "--runtime process requires --command");
        var spec = new ServiceSpec { Annotations = new Annotations(), Task = new TaskSpec() };
        new ServiceBuilder(spec).Mode(result.GetValue(flags.Mode), flags.Scaling.GetInitialReplicas(result));
        if (process)
        {
            new ServiceBuilder(spec).Process(static _ => { }); // Apply fills in the settings.
        }
        else
        {
            spec.Task.Container = new ContainerSpec();
        }

        Apply(spec);
        return spec;
    }

    /// <summary>Applies the flags to a spec, leaving all other fields unchanged.</summary>
    /// <exception cref="Swarm.Core.SwarmException">Two flags conflict, or a flag doesn't apply to this service.</exception>
    public void Apply(ServiceSpec spec)
    {
        spec.Annotations ??= new Annotations();
        spec.Task ??= new TaskSpec();
        spec.Annotations.Name = result.GetValue(flags.Name) ?? spec.Annotations.Name;
        Labels(spec.Annotations);
        var builder = new ServiceBuilder(spec);
        flags.Placement.ApplyLabels(result, builder);
        if (result.GetValue(flags.StopDelay) is { } delay)
        {
            Cli.Require(delay >= TimeSpan.Zero && delay <= SwarmDefaults.MaxStopDelay, "--stop-delay must be between 0s and 5m");
            builder.StopDelay(delay);
        }

        if (result.GetValue(flags.TaskTimeout) is { } taskTimeout)
        {
            Cli.Require(taskTimeout >= TimeSpan.Zero && taskTimeout <= TimeSpan.FromDays(30), "--task-timeout must be between 0s and 720h");
            spec.Annotations.Labels.Remove("swarm.ext.v1.timeout");
            if (taskTimeout > TimeSpan.Zero)
            {
                builder.Timeout(taskTimeout);
            }
        }

        flags.Start.Apply(result, spec);
        flags.Canary.Apply(result, spec);
        flags.Versions.Apply(
            result,
            spec.Annotations,
            result.GetValue(flags.RemoveSecret) ?? [],
            result.GetValue(flags.RemoveConfig) ?? []
        );
        flags.Scaling.Apply(result, spec);
        flags.Job.Apply(result, spec);
        new WorkMapper(flags, result, RemovedIds).Apply(spec);
        Task(spec.Task, builder);
        flags.Publish.Apply(result, spec);
        flags.Host.Apply(result, spec);
        if (flags.Update.IsSet(result))
        {
            builder.ConfigureUpdate(config => flags.Update.Apply(result, config));
        }

        if (flags.Rollback.IsSet(result))
        {
            builder.ConfigureRollback(config => flags.Rollback.Apply(result, config));
        }
    }

    /// <summary>
    /// Sets the replica count, or a batch job's total completions, and turns off autoscaling. Returns false for global modes.
    /// </summary>
    public static bool TrySetReplicas(ServiceSpec spec, ulong replicas)
    {
        spec.Annotations?.Labels.Remove(ScalingFlags.RangeLabel);
        spec.Replicated?.Replicas = replicas;
        spec.ReplicatedJob?.TotalCompletions = replicas;
        return spec.Replicated is not null || spec.ReplicatedJob is not null;
    }

    // Settings that SwarmKit lacks are stored as labels, so preserve them when the user replaces the labels.
    private void Labels(Annotations annotations)
    {
        string[] removed = result.GetValue(flags.Label.Remove) ?? [];
        KeyValuePair<string, string>[] settings =
        [
            .. annotations.Labels.Where(l => l.Key.StartsWith(SettingPrefix, StringComparison.Ordinal) && !removed.Contains(l.Key)),
        ];
        flags.Label.Apply(result, annotations.Labels);
        foreach ((string key, string value) in result.IsSet(flags.Label.Replace) ? settings : [])
        {
            annotations.Labels.TryAdd(key, value);
        }
    }

    private void Task(TaskSpec spec, ServiceBuilder builder)
    {
        flags.Resources.Apply(result, spec);
        flags.Placement.Apply(result, spec);
        Restart(builder);
        spec.LogDriver = SpecFlags.LogDriver(result.GetValue(flags.LogDriver), result.GetValue(flags.LogOpt), spec.LogDriver);
        flags.Network.Apply(result, spec, NetworkIds);
        if (result.GetValue(flags.Force))
        {
            spec.ForceUpdate++;
        }
    }

    private void Restart(ServiceBuilder builder)
    {
        if (Array.Exists<Option>([flags.RestartCondition, flags.RestartDelay, flags.RestartMaxAttempts, flags.RestartWindow], result.IsSet))
        {
            Condition? condition = result.GetWord<Condition>(flags.RestartCondition);
            builder.Restart(
                condition,
                result.GetValue(flags.RestartDelay),
                result.GetValue(flags.RestartMaxAttempts),
                result.GetValue(flags.RestartWindow)
            );
        }
    }
}
