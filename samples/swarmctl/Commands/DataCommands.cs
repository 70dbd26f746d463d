// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The common parts of the commands for secrets and configs.</summary>
internal static class DataCommands
{
    /// <summary>Creates the argument for the id or name of an object.</summary>
    /// <param name="kind">"secret" or "config".</param>
    /// <returns>The argument.</returns>
    public static Argument<string> Id(string kind) =>
        new($"{kind} ID or name") { Description = $"ID or name of the {kind}. The first 4 characters of the ID are enough" };

    /// <summary>Creates the argument for the ids or names of objects.</summary>
    /// <param name="kind">"secret" or "config".</param>
    /// <returns>The argument.</returns>
    public static Argument<string[]> Ids(string kind) => new($"{kind} ID or name")
    {
        Description = $"IDs or names of {kind}s. The first 4 characters of an ID are enough", Arity = ArgumentArity.OneOrMore,
    };

    /// <summary>Creates the flag that makes the data a template.</summary>
    /// <param name="kind">"secret" or "config".</param>
    /// <returns>The flag.</returns>
    public static Option<string?> CreateTemplateFlag(string kind) => Flag.OneOf(
        "--template-driver", $"golang: the {kind} is a template, and each task gets its own values, such as {{{{.Task.Slot}}}}", PayloadTemplate.Language);

    /// <summary>Creates the setting for <see cref="CreateTemplateFlag"/>.</summary>
    /// <param name="language">The value of the flag; null if the flag is missing.</param>
    /// <returns>The setting; null for data that is not a template.</returns>
    public static Driver? CreateTemplating(string? language) => language is null ? null : new Driver { Name = language };

    /// <summary>Creates an <c>ls</c> command.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <param name="kind">"secret" or "config".</param>
    /// <param name="columns">The headings of the table.</param>
    /// <param name="list">Reads all objects.</param>
    /// <param name="labels">Gets the labels of an object.</param>
    /// <param name="row">Gets the cells of one object.</param>
    /// <returns>The command.</returns>
    public static Command List<T>(
        Cli cli,
        string kind,
        string[] columns,
        Func<Invocation, Task<IReadOnlyList<T>>> list,
        Func<T, IDictionary<string, string>?> labels,
        Func<T, Invocation, string[]> row)
        where T : class, IStoreObject
    {
        var flags = new ListFlags();
        FilterFlag filter = FilterFlag.ForObjects();
        Command command = cli.CreateCommand("ls", $"List {kind}s", [filter.Option, .. flags.Symbols], async run =>
        {
            T[] found = Names.Sort((await list(run)).Where(o => filter.Matches(run, o, labels(o))), static o => ObjectNaming.GetName(o));
            run.PrintList(flags, found, static o => o.Id, () =>
            {
                var table = new TextTable(TextTable.ListGap, columns);
                foreach (T item in found)
                {
                    table.Add(row(item, run));
                }

                // docker's tool has these columns.
                table.AddHidden("Created At", found.Select(o => Human.Ago(o.Meta?.CreatedAt, run.Now)));
                table.AddHidden("Updated At", found.Select(o => Human.Ago(o.Meta?.UpdatedAt, run.Now)));
                return table;
            });
        });
        command.Aliases.Add("list");
        return command;
    }

    /// <summary>
    /// Creates a <c>remove</c> command. The name of the first version removes all versions. An id, or the name of a later version, removes
    /// only this version.
    /// </summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="cli">The environment of the run.</param>
    /// <param name="kind">"secret" or "config".</param>
    /// <param name="list">Reads all versions.</param>
    /// <param name="resolve">Finds an object by its id or name.</param>
    /// <param name="isUsedBy">Checks whether a service uses a version.</param>
    /// <param name="remove">Removes an object by its id.</param>
    /// <returns>The command.</returns>
    public static Command Remove<T>(
        Cli cli,
        string kind,
        Func<Invocation, string, Task<IReadOnlyList<T>>> list,
        Func<Invocation, string, Task<T>> resolve,
        Func<T, Service, bool> isUsedBy,
        Func<Invocation, string, Task> remove)
        where T : class, IStoreObject
    {
        Argument<string[]> named = Ids(kind);
        string description = $"Remove {kind}s. The name of a {kind} removes all its versions";
        Command command = cli.CreateCommand("remove", description, [named], run =>
        {
            var removed = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            return run.ForEachAsync(named, async name =>
            {
                if (removed.Contains(name))
                {
                    return; // An earlier argument has removed all versions, and this argument is one of them.
                }

                IReadOnlyList<T> versions = await list(run, name);
                if (versions.Count > 1 && versions.All(v => DataVersion.HasNameOf(v.Name, name)))
                {
                    await RequireUnusedAsync(run, kind, name, versions, isUsedBy);
                }
                else if (versions.Count > 1)
                {
                    versions = [await resolve(run, name)];
                }

                // If a call fails, the latest version is left, and not an earlier one.
                foreach (T version in versions)
                {
                    await remove(run, version.Id);
                    removed.UnionWith([version.Id, version.Name]);
                    run.Output.WriteLine(version.Id);
                }
            });
        });
        command.Aliases.Add("rm");
        return command;
    }

    /// <summary>Creates an <c>update</c> command, which adds a version.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="cli">The environment of the run.</param>
    /// <param name="kind">"secret" or "config".</param>
    /// <param name="create">Creates the next version from its data.</param>
    /// <param name="removeOld">Removes the oldest unused versions, and returns their names.</param>
    /// <returns>The command.</returns>
    public static Command Update<T>(
        Cli cli,
        string kind,
        Func<Invocation, string, ByteString, Task<T>> create,
        Func<Invocation, string, int, Task<IReadOnlyList<string>>> removeOld)
        where T : class, IStoreObject
    {
        Argument<string> named = Id(kind);
        var file = new DataFile("File with the new data");
        Option<ulong?> keep = Flag.Number("--keep", "Number of versions to keep if no service uses the others (default 10; 0 keeps all)");
        string description = $"Create a new version of a {kind}. Services that follow the latest version are updated";
        return cli.CreateCommand("update", description, [named, .. file.Symbols, keep], async run =>
        {
            int kept = (int)Math.Min(run.Get(keep) ?? 10, int.MaxValue);
            ByteString data = await file.ReadAsync(run);
            T created = await create(run, run.Get(named), data);
            run.Output.WriteLine(created.Name);
            if (kept > 0)
            {
                await removeOld(run, created.Id, kept);
            }
        });
    }

    /// <summary>Creates a <c>versions</c> command.</summary>
    /// <typeparam name="T">Secret or config.</typeparam>
    /// <param name="cli">The environment of the run.</param>
    /// <param name="kind">"secret" or "config".</param>
    /// <param name="list">Reads all versions.</param>
    /// <param name="annotations">Gets the annotations of a version.</param>
    /// <param name="isUsedBy">Checks whether a service uses a version.</param>
    /// <returns>The command.</returns>
    public static Command Versions<T>(
        Cli cli,
        string kind,
        Func<Invocation, string, Task<IReadOnlyList<T>>> list,
        Func<T, Annotations?> annotations,
        Func<T, Service, bool> isUsedBy)
        where T : class, IStoreObject
    {
        Argument<string> named = Id(kind);
        var flags = new ListFlags();
        return cli.CreateCommand("versions", $"List the versions of a {kind}", [named, .. flags.Symbols], async run =>
        {
            IReadOnlyList<T> versions = await list(run, run.Get(named));
            IReadOnlyList<Service> services = run.Get(flags.Quiet)
                ? []
                : await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
            run.PrintList(flags, versions, static o => o.Id, () =>
            {
                var table = new TextTable(TextTable.ListGap, "Version", "ID", "Name", "Created", "Services");
                foreach (T version in versions)
                {
                    IEnumerable<string> users = services
                        .Where(s => isUsedBy(version, s))
                        .Select(static s => s.Spec?.Annotations?.Name ?? s.Id);
                    table.Add(
                        DataVersion.Of(annotations(version)).Number.ToString(CultureInfo.InvariantCulture),
                        version.Id,
                        version.Name,
                        Human.Ago(version.Meta?.CreatedAt, run.Now),
                        string.Join(", ", users.Order(StringComparer.Ordinal)));
                }

                return table;
            });
        });
    }

    /// <summary>Gets the ids of the secrets that a service uses.</summary>
    /// <param name="service">The service.</param>
    /// <returns>The ids.</returns>
    public static IEnumerable<string> GetSecretIds(Service service) =>
        (service.Spec?.Task?.Container?.Secrets ?? []).Select(static s => s.SecretId).Concat(References(service, ResourceType.Secret));

    /// <summary>Gets the ids of the configs that a service uses.</summary>
    /// <param name="service">The service.</param>
    /// <returns>The ids.</returns>
    public static IEnumerable<string> GetConfigIds(Service service) =>
        (service.Spec?.Task?.Container?.Configs ?? []).Select(static c => c.ConfigId).Concat(References(service, ResourceType.Config));

    // The manager checks each version, too. But then the unused versions would already be removed.
    private static async Task RequireUnusedAsync<T>(
        Invocation run, string kind, string name, IReadOnlyList<T> versions, Func<T, Service, bool> isUsedBy)
        where T : class, IStoreObject
    {
        IReadOnlyList<Service> services = await run.Client.Services.ListAsync(cancellationToken: run.Cancellation);
        string[] users = [.. versions.SelectMany(v => services.Where(s => isUsedBy(v, s)).Select(s => $"service {ObjectNaming.GetName(s)} uses {v.Name}"))];
        Cli.Require(
            users.Length == 0,
            $"{kind} {name} is in use, so none of its {versions.Count} versions was removed: {string.Join(", ", users)}. "
                + "Change the services first, or remove a single version by its ID");
    }

    private static IEnumerable<string> References(Service service, ResourceType type) =>
        (service.Spec?.Task?.ResourceReferences ?? []).Where(r => r.ResourceType == type).Select(static r => r.ResourceId);
}
