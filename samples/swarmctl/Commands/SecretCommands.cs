// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The commands <c>swarmctl secret …</c>.</summary>
internal static class SecretCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <returns>The group of commands.</returns>
    public static Command Build(Cli cli) => Cli.CreateGroup(
        "secret", "Secret management", Create(cli), Inspect(cli), List(cli), Remove(cli), Update(cli), Versions(cli));

    private static Command Create(Cli cli)
    {
        Argument<string> name = new("secret name") { Description = "Name of the new secret" };
        var file = new DataFile("File with the data, at most 500 KiB");
        Option<string[]> label = Flag.Pairs("--label", "Labels of the secret");
        label.Aliases.Add("-l");
        Option<string?> driver = Flag.Text("--driver", "Secret driver that provides the data", "driver");
        driver.Aliases.Add("-d");
        Option<string?> template = DataCommands.CreateTemplateFlag("secret");
        return cli.CreateCommand("create", "Create a secret", [name, .. file.Symbols, label, driver, template], async run =>
        {
            var spec = new SecretSpec { Annotations = new Annotations { Name = run.Get(name) } };
            SpecFlags.ReplacePairs(spec.Annotations.Labels, run.Get(label) ?? []);
            spec.Templating = DataCommands.CreateTemplating(run.Get(template));
            if (run.Get(driver) is { Length: > 0 } driverName)
            {
                Cli.Require(!file.IsSet(run), "use --driver or a file, not both");
                spec.Driver = new Driver { Name = driverName };
            }
            else
            {
                spec.Data = await file.ReadAsync(run);
            }

            Secret created = await run.Client.Secrets.CreateAsync(spec, run.Cancellation);
            run.Output.WriteLine(created.Id);
        });
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = DataCommands.Ids("secret");
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect secrets", [ids, .. format.Symbols], run => format.PrintEachAsync(
            run,
            ids,
            id => run.Client.Secrets.ResolveAsync(id, run.Cancellation),
            secret =>
            {
                var fields = new FieldList();
                fields.Add("ID", secret.Id);
                fields.Add("Name", secret.Spec?.Annotations?.Name ?? "");
                fields.AddLabels("Labels", "  ", secret.Spec?.Annotations?.Labels);
                fields.AddIfSet("Driver", secret.Spec?.Driver?.Name);
                fields.AddIfSet("Template", secret.Spec?.Templating?.Name);
                fields.Add("Created", Human.FormatTime(secret.Meta?.CreatedAt));
                fields.WriteTo(run.Output);
                return Task.CompletedTask;
            }));
    }

    private static Command List(Cli cli) => DataCommands.List<Secret>(
        cli,
        "secret",
        ["ID", "Name", "Driver", "Created"],
        static run => run.Client.Secrets.ListAsync(cancellationToken: run.Cancellation),
        static o => o.Spec?.Annotations?.Labels,
        static (o, run) => [o.Id, o.Spec?.Annotations?.Name ?? "", o.Spec?.Driver?.Name ?? "", Human.Ago(o.Meta?.CreatedAt, run.Now)]);

    private static Command Update(Cli cli) => DataCommands.Update(
        cli,
        "secret",
        static (run, name, data) => run.Client.Secrets.CreateVersionAsync(name, data, run.Cancellation),
        static (run, name, keep) => run.Client.Secrets.RemoveOldVersionsAsync(name, keep, run.Cancellation));

    private static Command Versions(Cli cli) => DataCommands.Versions<Secret>(
        cli,
        "secret",
        static (run, name) => run.Client.Secrets.ListVersionsAsync(name, run.Cancellation),
        static o => o.Spec?.Annotations,
        static (o, service) => DataCommands.GetSecretIds(service).Contains(o.Id));

    private static Command Remove(Cli cli) => DataCommands.Remove<Secret>(
        cli,
        "secret",
        static (run, name) => run.Client.Secrets.ListVersionsAsync(name, run.Cancellation),
        static (run, name) => run.Client.Secrets.ResolveAsync(name, run.Cancellation),
        static (o, service) => DataCommands.GetSecretIds(service).Contains(o.Id),
        static (run, id) => run.Client.Secrets.RemoveAsync(id, run.Cancellation));
}
