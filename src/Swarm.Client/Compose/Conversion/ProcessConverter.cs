// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// Converts a service with the key <c>x-swarm-process</c>: its tasks are processes of the operating system, not containers. Docker ignores this
/// key and runs the image, so one file can have both.
/// </summary>
internal static class ProcessConverter
{
    private const string Key = "x-swarm-process";

    // The image and its command are for Docker. The other keys have the same meaning as for containers.
    private static readonly HashSet<string> _supported = new(StringComparer.Ordinal)
    {
        "image", "entrypoint", "command", "environment", "working_dir", "user", "stop_signal", "stop_grace_period", "networks", "ports",
        "secrets", "configs", "volumes", "depends_on", "deploy", "restart", "profiles",
    };

    /// <summary>Gets whether the tasks of a service are processes.</summary>
    /// <param name="service">The long form of the service.</param>
    public static bool IsProcess(ComposeMap service) => service.Map(Key) is not null;

    /// <summary>Converts a process.</summary>
    /// <param name="service">The long form of the service.</param>
    /// <param name="task">The task spec. It receives the references to secrets, configs and volumes.</param>
    /// <param name="names">The names of the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <returns>The work of the tasks.</returns>
    /// <exception cref="SwarmException">The command is missing, or the file does not define a secret, config or volume.</exception>
    public static GenericRuntimeSpec Convert(ComposeMap service, TaskSpec task, StackNames names, ComposeScope scope)
    {
        ComposeMap options = service.Map(Key)!;
        string[] words = [.. options.Texts("command")];
        words = words.Length > 0 ? words : [.. service.Texts("entrypoint"), .. service.Texts("command")];
        if (words.Length == 0)
        {
            throw options.Reject("the command is missing: add the program and its arguments");
        }

        foreach (ComposeEntry entry in service.Entries.Where(static e => !_supported.Contains(e.Key) && !e.Key.StartsWith("x-", StringComparison.Ordinal)))
        {
            scope.Warn(entry.At, "this key is ignored: it works only for containers");
        }

        AddReferences(service, task, names, scope);
        var process = new ProcessSpec
        {
            Command = words[0],
            Args = { words[1..] },

            // A name without a value removes a variable of the image, so it has no meaning here.
            Env = { ContainerConverter.GetEnvironment(service).Where(static v => v.Contains('=', StringComparison.Ordinal)) },
            Dir = service.Text("working_dir"),
            User = service.Text("user"),
            StopSignal = service.Text("stop_signal"),
            StopGracePeriod = DeployConverter.GetTime(service, "stop_grace_period"),
            RunningWhenListening = options.Flag("running_when_listening"),
        };
        return new GenericRuntimeSpec { Kind = RuntimeNames.Process, Payload = Any.Pack(process) };
    }

    private static void AddReferences(ComposeMap service, TaskSpec task, StackNames names, ComposeScope scope)
    {
        foreach ((string kind, ResourceType type) in new[] { ("secret", ResourceType.Secret), ("config", ResourceType.Config) })
        {
            task.ResourceReferences.AddRange(DataConverter.GetReferences(service, kind, names)
                .DistinctBy(static r => r.Name)
                .Select(r => new ResourceReference { ResourceId = r.Name, ResourceType = type }));
        }

        foreach (ComposeMap mount in service.List("volumes").Cast<ComposeMap>())
        {
            if (mount.Text("type") == "cluster")
            {
                string volume = MountConverter.GetClusterVolume(mount, names);
                task.ResourceReferences.Add(new ResourceReference { ResourceId = volume, ResourceType = ResourceType.Volume });
            }
            else
            {
                scope.Warn(mount.At, "this mount is ignored: a process uses the files of its node");
            }
        }
    }
}
