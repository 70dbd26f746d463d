// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Builds a task's environment. Variables are inherited from the agent only if listed in the options.</summary>
internal static class TaskEnvironment
{
    public static List<string> Make(
        ClusterTask task,
        ProcessPlan plan,
        TaskDirectory directory,
        bool hasRelativePaths,
        string dependencyDirectory,
        ProcessExecutorOptions options
    )
    {
        var variables = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["PATH"] = options.SearchPath };
        foreach (string name in options.InheritedVariables)
        {
            if (Environment.GetEnvironmentVariable(name) is { } value)
            {
                variables[name] = value;
            }
        }

        variables["HOME"] = plan.User?.Home ?? Environment.GetEnvironmentVariable("HOME") ?? "/";
        variables["USER"] = variables["LOGNAME"] = plan.User?.Name ?? Environment.UserName;
        variables["SWARM_SERVICE_ID"] = task.ServiceId;
        variables["SWARM_SERVICE_NAME"] = task.ServiceAnnotations?.Name ?? "";
        variables["SWARM_TASK_NAME"] = ObjectNaming.GetName(task);
        variables["SWARM_TASK_SLOT"] = task.Slot.ToString(CultureInfo.InvariantCulture);
        variables["SWARM_NODE_ID"] = task.NodeId;

        // Use a path relative to the working directory if the task's user cannot reach the absolute one.
        variables["SWARM_PORTS_FILE"] = hasRelativePaths ? Path.GetRelativePath(directory.Work, directory.Ports) : directory.Ports;
        variables["SWARM_SECRETS_DIR"] = DependencyFiles.Secrets(dependencyDirectory);
        variables["SWARM_CONFIGS_DIR"] = DependencyFiles.Configs(dependencyDirectory);
        foreach (string entry in plan.Environment.Concat(ReservedResources.ToVariables(task)))
        {
            int equals = entry.IndexOf('=');
            variables[entry[..equals]] = entry[(equals + 1)..];
        }

        variables[ProcessPlanner.TaskIdVariable] = task.Id;
        variables[ProcessPlanner.TaskDirectoryVariable] = directory.Work;
        return [.. variables.Select(static variable => $"{variable.Key}={variable.Value}")];
    }
}

/// <summary>Exposes cluster volume paths as environment variables.</summary>
internal static class VolumeVariables
{
    private const string Prefix = "SWARM_VOLUME_";

    /// <summary>Creates one variable per volume, such as <c>SWARM_VOLUME_DATA=/path</c> for the volume <c>data</c>.</summary>
    /// <param name="task">The task, with its assigned volumes.</param>
    /// <param name="dependencies">Provides the volume paths on this node.</param>
    /// <exception cref="TaskControllerException">Temporary: a volume is not available yet.</exception>
    public static IEnumerable<string> Of(ClusterTask task, ITaskDependencies dependencies) =>
        task.GetVolumes()
            .Select(volume =>
            {
                string path = dependencies.GetVolumePath(volume.Id)
                    ?? throw new TaskControllerException(
                        TaskControllerErrorKind.Temporary,
                        $"cluster volume {volume.Source} is not available on this node yet"
                    );
                return $"{Prefix}{NameOf(volume)}={path}";
            });

    // A volume requested by group is named after the group, because the task cannot know which one it will get.
    private static string NameOf(VolumeAttachment volume)
    {
        string source = volume.Source.StartsWith(ClusterVolumes.GroupPrefix, StringComparison.Ordinal)
            ? volume.Source[ClusterVolumes.GroupPrefix.Length..]
            : volume.Source;
        return string.Concat(source.Select(static c => char.IsAsciiLetterOrDigit(c) ? char.ToUpperInvariant(c) : '_'));
    }
}
