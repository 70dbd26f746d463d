// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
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
        "image",
        "entrypoint",
        "command",
        "environment",
        "working_dir",
        "user",
        "stop_signal",
        "stop_grace_period",
        "networks",
        "ports",
        "secrets",
        "configs",
        "volumes",
        "depends_on",
        "deploy",
        "restart",
        "profiles",
    };

    /// <summary>Gets whether the tasks of a service are processes.</summary>
    /// <param name="service">The long form of the service.</param>
    public static bool IsProcess(ComposeMap service) => service.Map(Key) is not null;

    /// <summary>Converts a process.</summary>
    /// <param name="service">The long form of the service.</param>
    /// <param name="spec">The spec of the service. It receives the process, and the references to secrets, configs and volumes.</param>
    /// <param name="names">The names of the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <exception cref="SwarmException">The command is missing, or the file does not define a secret, config or volume.</exception>
    public static void Apply(ComposeMap service, ServiceSpec spec, StackNames names, ComposeScope scope)
    {
        ComposeMap options = service.Map(Key)!;
        string[] words = [.. options.Texts("command")];
        words = words.Length > 0 ? words : [.. service.Texts("entrypoint"), .. service.Texts("command")];
        if (words.Length == 0)
        {
            throw options.Reject("the command is missing: add the program and its arguments");
        }

        IEnumerable<ComposeEntry> unsupportedEntries = service.Entries.Where(static e =>
            !_supported.Contains(e.Key) && !e.Key.StartsWith("x-", StringComparison.Ordinal)
        );
        foreach (ComposeEntry entry in unsupportedEntries)
        {
            scope.Warn(entry.At, "this key is ignored: it works only for containers");
        }

        new ServiceBuilder(spec).Process(builder =>
        {
            builder
                .Command(words[0], words[1..])
                .Change(process =>
                {
                    // A name without a value removes a variable of the image, so it has no meaning here.
                    process.Env.AddRange(
                        ContainerConverter.GetEnvironment(service).Where(static v => v.Contains('=', StringComparison.Ordinal))
                    );
                    process.Dir = service.Text("working_dir");
                    process.User = service.Text("user");
                    process.StopSignal = service.Text("stop_signal");
                    process.StopGracePeriod = GoDuration.ToMessage(service.Time("stop_grace_period"));
                    process.RunningWhenListening = options.Flag("running_when_listening");
                });
            Array.ForEach([.. SecretAndConfigConverter.GetReferences(service, "secret", names)], secret => builder.Secret(secret.Name));
            Array.ForEach([.. SecretAndConfigConverter.GetReferences(service, "config", names)], config => builder.Config(config.Name));
        });
        AddVolumes(service, spec.Task, names, scope);
    }

    // Each mount has its own reference, also if two mounts use the same volume. The builder would add only one.
    private static void AddVolumes(ComposeMap service, TaskSpec task, StackNames names, ComposeScope scope)
    {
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
