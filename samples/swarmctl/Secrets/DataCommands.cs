// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The base class for the <c>swarmctl secret</c> and <c>swarmctl config</c> commands.</summary>
internal abstract class DataCommands<T, TSpec, TFilters>(Cli cli, string kind, ResourceType type, string maxSize)
    where T : class, IStoreObject
    where TSpec : IDeepCloneable<TSpec>
    where TFilters : class, IDeepCloneable<TFilters>, new()
{
    private const string ArgumentSuffix = "ID or name";

    /// <summary>Gets additional <c>create</c> flags for this object kind.</summary>
    protected virtual Option[] CreateFlags => [];

    /// <summary>Gets additional <c>ls</c> columns for this object kind.</summary>
    protected virtual (string Heading, Func<T, string> Cell)[] Columns => [];

    public Command Build() => Cli.CreateGroup(kind, $"Manage {kind}s", Create(), Inspect(), List(), Remove(), Update(), Versions());

    protected abstract DataOperations<T, TSpec, TFilters> Operations(Invocation run);

    protected abstract Task<TSpec> CreateSpecAsync(Invocation run, Annotations annotations, Driver? templating, DataFile file);

    /// <summary>Gets the IDs of the secrets or configs that a container references.</summary>
    protected abstract IEnumerable<string> GetIds(ContainerSpec container);

    /// <summary>Adds kind-specific fields and writes the <c>inspect</c> output. The ID, name and labels have already been added.</summary>
    protected abstract void Print(TextWriter output, FieldList fields, T data);

    private Command Create()
    {
        Argument<string> name = new($"{kind} name") { Description = $"Name of the new {kind}" };
        var file = new DataFile($"File to read the data from, at most {maxSize}");
        Option<string[]> label = Flag.Pairs("--label", $"Labels for the {kind}").WithAlias("-l");
        Option<string?> template = Flag.OneOf(
            "--template-driver",
            $"Template driver: golang expands the {kind} for each task, with placeholders such as {{{{.Task.Slot}}}}",
            SwarmDefaults.TemplateDriver
        );
        return cli.CreateCommand("create", $"Create a {kind}", [name, .. file.Symbols, label, .. CreateFlags, template], async run =>
        {
            var annotations = new Annotations { Name = run.Get(name) };
            SpecFlags.ReplacePairs(annotations.Labels, run.Get(label) ?? []);
            TSpec spec = await CreateSpecAsync(
                run,
                annotations,
                run.Get(template) is { } language ? new Driver { Name = language } : null,
                file
            );
            run.Output.WriteLine((await Operations(run).CreateAsync(spec, run.Cancellation)).Id);
        });
    }

    private Command Inspect()
    {
        Argument<string[]> ids = ObjectArguments.Ids(kind, ArgumentSuffix);
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", $"Inspect {kind}s", [ids, .. format.Symbols], run => format.PrintEachAsync(
                run,
                ids,
                id => Operations(run).ResolveAsync(id, run.Cancellation),
                data =>
                {
                    var fields = new FieldList();
                    fields.Add("ID", data.Id);
                    fields.Add("Name", data.Name);
                    fields.AddLabels("Labels", "  ", data.GetAnnotations()?.Labels);
                    Print(run.Output, fields, data);
                    return Task.CompletedTask;
                }
            ));
    }

    private Command List()
    {
        var flags = new ListFlags();
        FilterFlag filter = FilterFlag.ForObjects();
        return cli.CreateCommand("ls", $"List {kind}s", [filter.Option, .. flags.Symbols], async run =>
        {
            IReadOnlyList<T> all = await Operations(run).ListAsync(cancellationToken: run.Cancellation);
            T[] found = Names.Sort(all.Where(o => filter.Matches(run, o)), static o => o.Name);

            // The hidden columns let templates written for the Docker CLI work.
            run.PrintList(
                flags,
                found,
                static o => o.Id,
                () =>
                    TextTable
                        .Of<T>(
                            found,
                            [
                                ("ID", static o => o.Id),
                                ("Name", static o => o.Name),
                                .. Columns,
                                ("Created", o => Human.Ago(o.Meta?.CreatedAt, run.Now)),
                            ]
                        )
                        .AddHidden("Created At", found.Select(o => Human.Ago(o.Meta?.CreatedAt, run.Now)))
                        .AddHidden("Updated At", found.Select(o => Human.Ago(o.Meta?.UpdatedAt, run.Now)))
            );
        });
    }

    // Passing the first version's name removes all versions. Passing an ID or a later version's name removes just that one.
    private Command Remove()
    {
        Argument<string[]> named = ObjectArguments.Ids(kind, ArgumentSuffix);
        return cli.CreateCommand("remove", $"Remove {kind}s. Removing a {kind} by name removes all its versions", [named], run =>
        {
            var removed = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            return run.ForEachAsync(named, async name =>
            {
                if (removed.Contains(name))
                {
                    return; // An earlier argument already removed every version, including this one.
                }

                IReadOnlyList<T> versions = await Operations(run).ListVersionsAsync(name, run.Cancellation);
                if (versions.Count > 1 && versions.All(v => DataVersion.MatchesBaseName(v.Name, name)))
                {
                    await RequireUnusedAsync(run, name, versions);
                }
                else if (versions.Count > 1)
                {
                    versions = [await Operations(run).ResolveAsync(name, run.Cancellation)];
                }

                // Remove the oldest first, so that the latest version survives a partial failure.
                foreach (T version in versions)
                {
                    await Operations(run).RemoveAsync(version.Id, run.Cancellation);
                    removed.UnionWith([version.Id, version.Name]);
                    run.Output.WriteLine(version.Id);
                }
            });
        });
    }

    private Command Update()
    {
        Argument<string> named = ObjectArguments.Id(kind, ArgumentSuffix);
        var file = new DataFile("File to read the new data from");
        Option<ulong?> keep = Flag.Number("--keep", "Number of versions to keep, plus any that are in use (default 10; 0 keeps all)");
        string description = $"Create a new version of a {kind}. Services that follow the latest version are updated";
        return cli.CreateCommand("update", description, [named, .. file.Symbols, keep], async run =>
        {
            int kept = (int)Math.Min(run.Get(keep) ?? 10, int.MaxValue);
            T created = await Operations(run).CreateVersionAsync(run.Get(named), await file.ReadAsync(run), run.Cancellation);
            run.Output.WriteLine(created.Name);
            if (kept > 0)
            {
                await Operations(run).RemoveOldVersionsAsync(created.Id, kept, run.Cancellation);
            }
        });
    }

    private Command Versions()
    {
        Argument<string> named = ObjectArguments.Id(kind, ArgumentSuffix);
        var flags = new ListFlags();
        return cli.CreateCommand("versions", $"List the versions of a {kind}", [named, .. flags.Symbols], async run =>
        {
            IReadOnlyList<T> versions = await Operations(run).ListVersionsAsync(run.Get(named), run.Cancellation);
            IReadOnlyList<Service> services = run.Get(flags.Quiet)
                ? []
                : await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
            run.PrintList(
                flags,
                versions,
                static v => v.Id,
                () =>
                    TextTable.Of(
                        versions,
                        ("Version", static v => DataVersion.Of(v.GetAnnotations()).Number.ToString(CultureInfo.InvariantCulture)),
                        ("ID", static v => v.Id),
                        ("Name", static v => v.Name),
                        ("Created", v => Human.Ago(v.Meta?.CreatedAt, run.Now)),
                        ("Services", v =>
                            string.Join(", ", GetUsers(services, v).Select(ObjectNaming.GetName).Order(StringComparer.Ordinal))
                        )
                    )
            );
        });
    }

    // Check up front. The manager also rejects a version that is in use, but other versions might be gone by then.
    private async Task RequireUnusedAsync(Invocation run, string name, IReadOnlyList<T> versions)
    {
        IReadOnlyList<Service> services = await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
        string[] users =
        [
            .. versions.SelectMany(v => GetUsers(services, v).Select(s => $"service {ObjectNaming.GetName(s)} uses {v.Name}")),
            .. from service in services
            let certificate = service.Spec.Annotations.Labels.GetValueOrDefault(GatewayLabels.Certificate)
            where type == ResourceType.Secret && certificate is not null && DataVersion.MatchesBaseName(certificate, name)
            select $"service {ObjectNaming.GetName(service)} uses it as its certificate",
        ];
        Cli.Require(
            users.Length == 0,
            $"{kind} {name} is in use, so none of its {versions.Count} versions were removed: {string.Join(", ", users)}. Update the "
                + "services first, or remove a single version by ID"
        );
    }

    private IEnumerable<Service> GetUsers(IEnumerable<Service> services, T version) =>
        services.Where(s =>
            s.Spec?.Task is { } task
            && (
                (task.Container is { } container && GetIds(container).Contains(version.Id))
                || task.ResourceReferences.Any(r => r.ResourceType == type && r.ResourceId == version.Id)
            )
        );
}
