// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>Maps flags to a task's container or process spec.</summary>
/// <param name="result">The parsed command line.</param>
/// <param name="removedIds">The IDs of the secrets and configs to remove from a process. For containers, they are removed by name.</param>
internal sealed class WorkMapper(ServiceFlags flags, ParseResult result, IReadOnlySet<string> removedIds)
{
    /// <summary>Applies the flags to a service's task spec.</summary>
    /// <param name="service">The service spec, with its runtime already set.</param>
    public void Apply(ServiceSpec service)
    {
        TaskSpec spec = service.Task;
        if (spec.Container is { } container)
        {
            new ServiceBuilder(service).Container(builder => Container(container, builder));
            SetSecretsAndConfigs(container);
            return;
        }

        Option? unsupported = flags.ContainerOnly.Append(flags.Image).FirstOrDefault(result.IsSet);
        Cli.Require(unsupported is null, $"{unsupported?.Name} works only for containers, but this service does not run containers");
        if (spec.IsProcess())
        {
            new ServiceBuilder(service).Process(builder => builder.Configure(Process));
        }

        SetReferences(spec);
    }

    private void Process(ProcessSpec process)
    {
        string[] command = result.GetValue(flags.Command) ?? [];
        process.Command = command.FirstOrDefault() ?? process.Command;
        if (command.Length > 1 || result.IsSet(flags.Args))
        {
            // If --command has several words, the first is the program and the others are arguments.
            SpecFlags.Replace(process.Args, [.. command.Skip(1), .. result.GetValue(flags.Args) ?? []]);
        }

        flags.Env.Apply(result, process.Env);
        process.Dir = result.GetValue(flags.Dir) ?? process.Dir;
        process.User = result.GetValue(flags.User) ?? process.User;
        process.StopSignal = result.GetValue(flags.StopSignal) ?? process.StopSignal;
        process.StopGracePeriod = result.GetDuration(flags.StopGracePeriod) ?? process.StopGracePeriod;
        process.RunningWhenListening = result.GetValue(flags.RunningWhenListening) ?? process.RunningWhenListening;
    }

    private void Container(ContainerSpec container, ContainerBuilder builder)
    {
        Cli.Require(
            !result.IsSet(flags.RunningWhenListening),
            $"{flags.RunningWhenListening.Name} works only for processes: for containers, use a health check"
        );
        Cli.Require(
            !result.IsSet(flags.ClusterVolume),
            $"{flags.ClusterVolume.Name} works only for processes: for containers, use --mount type=cluster,source=NAME,target=PATH"
        );
        container.Image = result.GetValue(flags.Image) ?? container.Image;
        container.Hostname = result.GetValue(flags.Hostname) ?? container.Hostname;
        container.Dir = result.GetValue(flags.Dir) ?? container.Dir;
        container.User = result.GetValue(flags.User) ?? container.User;
        container.StopSignal = result.GetValue(flags.StopSignal) ?? container.StopSignal;
        container.StopGracePeriod = result.GetDuration(flags.StopGracePeriod) ?? container.StopGracePeriod;
        container.Init = result.GetValue(flags.Init) ?? container.Init;
        container.Tty = result.GetValue(flags.Tty) ?? container.Tty;
        container.OpenStdin = result.GetValue(flags.OpenStdin) ?? container.OpenStdin;
        Cli.Require(!(result.IsSet(flags.Command) && result.IsSet(flags.Entrypoint)), "use --command or --entrypoint, not both");
        ReplaceIfSet(container.Command, flags.Command);
        ReplaceIfSet(container.Command, flags.Entrypoint);
        ReplaceIfSet(container.Args, flags.Args);
        flags.Env.Apply(result, container.Env);
        SetLimits(container);
        Array.ForEach(result.GetValue(flags.AddCapability) ?? [], name => builder.AddCapability(name));
        Array.ForEach(result.GetValue(flags.RemoveCapability) ?? [], name => builder.DropCapability(name));

        SetMounts(container);
        flags.Container.Apply(result, container, builder);
    }

    private void SetLimits(ContainerSpec container)
    {
        if (result.IsSet(flags.Ulimit))
        {
            SpecFlags.Replace(container.Ulimits, result.GetValue(flags.Ulimit)!.Select(static u => u.Clone()));
        }

        SpecFlags.Edit(container.Ulimits, result.GetValue(flags.RemoveUlimit), result.GetValue(flags.AddUlimit), static u => u.Name);
    }

    // A new mount replaces an existing mount with the same target.
    private void SetMounts(ContainerSpec container)
    {
        Mount[] mounts =
        [
            .. result.GetValue(flags.Bind) ?? [],
            .. result.GetValue(flags.Volume) ?? [],
            .. result.GetValue(flags.Npipe) ?? [],
            .. result.GetValue(flags.Tmpfs) ?? [],
            .. result.GetValue(flags.Mount) ?? [],
        ];
        SpecFlags.Edit(container.Mounts, result.GetValue(flags.Container.RemoveMount), mounts, static m => m.Target);
    }

    private void SetSecretsAndConfigs(ContainerSpec container)
    {
        foreach (string name in result.GetValue(flags.RemoveSecret) ?? [])
        {
            SpecFlags.Replace(container.Secrets, [.. container.Secrets.Where(s => !DataVersion.MatchesBaseName(s.SecretName, name))]);
        }

        foreach (string name in result.GetValue(flags.RemoveConfig) ?? [])
        {
            SpecFlags.Replace(container.Configs, [.. container.Configs.Where(c => !DataVersion.MatchesBaseName(c.ConfigName, name))]);
        }

        container.Secrets.AddRange(Files(flags.Secret, flags.AddSecret).Select(static f => f.ToSecret()));
        container.Configs.AddRange(Files(flags.Config, flags.AddConfig).Select(static f => f.ToConfig()));
    }

    // Only containers support target files for secrets and configs. Other tasks use resource references, whose names the client resolves to
    // IDs.
    private void SetReferences(TaskSpec spec)
    {
        if (result.IsSet(flags.ClusterVolume))
        {
            IEnumerable<ResourceReference> volumes = result
                .GetValue(flags.ClusterVolume)!
                .Select(static name => new ResourceReference { ResourceId = name, ResourceType = ResourceType.Volume });
            SpecFlags.Replace(
                spec.ResourceReferences,
                [.. spec.ResourceReferences.Where(static r => r.ResourceType != ResourceType.Volume), .. volumes]
            );
        }

        if (removedIds.Count > 0)
        {
            SpecFlags.Replace(spec.ResourceReferences, [.. spec.ResourceReferences.Where(r => !removedIds.Contains(r.ResourceId))]);
        }

        FileReference[] secrets = [.. Files(flags.Secret, flags.AddSecret)];
        FileReference[] configs = [.. Files(flags.Config, flags.AddConfig)];
        string? name = secrets.Concat(configs).FirstOrDefault(static f => f.HasFile)?.Name;
        Cli.Require(name is null, $"the file name, owner and mode of {name} apply only to containers: specify just the name {name}");
        spec.ResourceReferences.AddRange([
            .. secrets.Select(static f => new ResourceReference { ResourceId = f.Name, ResourceType = ResourceType.Secret }),
            .. configs.Select(static f => new ResourceReference { ResourceId = f.Name, ResourceType = ResourceType.Config }),
        ]);
    }

    private IEnumerable<FileReference> Files(Option<FileReference[]> first, Option<FileReference[]> second) =>
        (result.GetValue(first) ?? []).Concat(result.GetValue(second) ?? []);

    private void ReplaceIfSet(Google.Protobuf.Collections.RepeatedField<string> list, Option<string[]> option)
    {
        if (result.IsSet(option))
        {
            SpecFlags.Replace(list, result.GetValue(option)!);
        }
    }
}
