// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// Converts a service with an <c>x-swarm-process</c> key, whose tasks run as OS processes instead of containers. Docker ignores the key and
/// runs the image, so the same file works for both.
/// </summary>
internal static class ProcessConverter
{
    private const string Key = "x-swarm-process";

    // The image and its command are allowed so that Docker can run the same file. The other keys work as they do for containers.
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

    /// <summary>Determines whether a service's tasks run as processes.</summary>
    /// <param name="service">The normalized service definition.</param>
    public static bool IsProcess(ComposeMap service) => service.Map(Key) is not null;

    /// <summary>Builds the process spec.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <param name="spec">The service spec that receives the process and its secret, config and volume references.</param>
    /// <param name="names">Resolves object names within the stack.</param>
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
            scope.Warn(entry.At, "this key is ignored: it applies only to containers");
        }

        new ServiceBuilder(spec).Process(builder =>
        {
            builder
                .Command(words[0], words[1..])
                .Configure(process =>
                {
                    // A name without a value unsets an image's variable, which does not apply to a process.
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

    // Add one reference per mount, even if two mounts share a volume. The builder would deduplicate them.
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
                scope.Warn(mount.At, "this mount is ignored: a process uses its node's file system");
            }
        }
    }
}
