// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The commands <c>swarmctl config …</c>.</summary>
internal static class ConfigCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <returns>The group of commands.</returns>
    public static Command Build(Cli cli) => Cli.CreateGroup(
        "config", "Config management", Create(cli), Inspect(cli), List(cli), Remove(cli), Update(cli), Versions(cli));

    private static Command Create(Cli cli)
    {
        Argument<string> name = new("config name") { Description = "Name of the new config" };
        var file = new DataFile("File with the data, at most 1000 KiB");
        Option<string[]> label = Flag.Pairs("--label", "Labels of the config");
        label.Aliases.Add("-l");
        Option<string?> template = DataCommands.CreateTemplateFlag("config");
        return cli.CreateCommand("create", "Create a config", [name, .. file.Symbols, label, template], async run =>
        {
            var spec = new ConfigSpec { Annotations = new Annotations { Name = run.Get(name) } };
            SpecFlags.ReplacePairs(spec.Annotations.Labels, run.Get(label) ?? []);
            spec.Templating = DataCommands.CreateTemplating(run.Get(template));
            spec.Data = await file.ReadAsync(run);
            Config created = await run.Client.Configs.CreateAsync(spec, run.Cancellation);
            run.Output.WriteLine(created.Id);
        });
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = DataCommands.Ids("config");
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect configs", [ids, .. format.Symbols], run => format.PrintEachAsync(
            run,
            ids,
            id => run.Client.Configs.ResolveAsync(id, run.Cancellation),
            config =>
            {
                var fields = new FieldList();
                fields.Add("ID", config.Id);
                fields.Add("Name", config.Spec?.Annotations?.Name ?? "");
                fields.AddLabels("Labels", "  ", config.Spec?.Annotations?.Labels);
                fields.Add("Created", Human.FormatTime(config.Meta?.CreatedAt));
                fields.WriteTo(run.Output);
                run.Output.WriteLine();
                run.Output.WriteLine(config.Spec?.Data.ToStringUtf8());
                return Task.CompletedTask;
            }));
    }

    private static Command List(Cli cli) => DataCommands.List<Config>(
        cli,
        "config",
        ["ID", "Name", "Created"],
        static run => run.Client.Configs.ListAsync(cancellationToken: run.Cancellation),
        static o => o.Spec?.Annotations?.Labels,
        static (o, run) => [o.Id, o.Spec?.Annotations?.Name ?? "", Human.Ago(o.Meta?.CreatedAt, run.Now)]);

    private static Command Update(Cli cli) => DataCommands.Update(
        cli,
        "config",
        static (run, name, data) => run.Client.Configs.CreateVersionAsync(name, data, run.Cancellation),
        static (run, name, keep) => run.Client.Configs.RemoveOldVersionsAsync(name, keep, run.Cancellation));

    private static Command Versions(Cli cli) => DataCommands.Versions<Config>(
        cli,
        "config",
        static (run, name) => run.Client.Configs.ListVersionsAsync(name, run.Cancellation),
        static o => o.Spec?.Annotations,
        static (o, service) => DataCommands.GetConfigIds(service).Contains(o.Id));

    private static Command Remove(Cli cli) => DataCommands.Remove<Config>(
        cli,
        "config",
        static (run, name) => run.Client.Configs.ListVersionsAsync(name, run.Cancellation),
        static (run, name) => run.Client.Configs.ResolveAsync(name, run.Cancellation),
        static (o, service) => DataCommands.GetConfigIds(service).Contains(o.Id),
        static (run, id) => run.Client.Configs.RemoveAsync(id, run.Cancellation));
}
