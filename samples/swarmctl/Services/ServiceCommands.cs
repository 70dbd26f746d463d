// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Compose;
using Swarm.Core;
using ServiceStatus = Swarm.Api.ListServiceStatusesResponse.Types.ServiceStatus;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service</c> commands.</summary>
internal static class ServiceCommands
{
    private static readonly Dictionary<string, string[]> _filterValues = new(StringComparer.Ordinal)
    {
        ["mode"] = ["replicated", "global", "replicated-job", "global-job"],
    };

    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) =>
        Cli.CreateGroup(
            "service",
            "Manage services",
            Create(cli),
            HistoryCommands.Diff(cli),
            ForgetDataCommand.Build(cli),
            HistoryCommands.History(cli),
            Inspect(cli),
            CreateList(cli, "ls", "List services", stack: null),
            LogsCommand.ForServices(cli),
            Promote(cli),
            PsCommand.ForServices(cli),
            RebalanceCommand.Build(cli),
            Remove(cli),
            RollbackCommand.Build(cli),
            ScaleCommand.Build(cli),
            Update(cli),
            WhyCommand.ForServices(cli)
        );

    private static Command Create(Cli cli)
    {
        var flags = new ServiceFlags();
        var wait = new WaitFlags();
        Symbol[] symbols = [.. ImageArguments.Create(), .. DockerNames.AddTo(flags.ForCreate), .. wait.Symbols];
        return cli.CreateCommand("create", "Create a service", symbols, async run =>
        {
            ServiceSpec spec = new ServiceSpecMapper(flags, run.Result).Create();
            (await flags.Registry.PrepareAsync(run, spec.Task.Container?.Image, isNew: true))(spec);
            await run.WarnAboutDataAsync(spec, stored: null);
            Service service = await run.Client.Services.CreateAsync(spec, run.Cancellation);
            await WarnAboutLabelsAsync(run, spec);
            run.Output.WriteLine(service.Id);
            await wait.WaitAsync(run, service.Id);
        });
    }

    private static Command Update(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var flags = new ServiceFlags();
        var wait = new WaitFlags();
        Option<bool> rollback = new("--rollback") { Description = "Roll back to the previous spec" };

        // The flags are shared with create, so their help mentions defaults that don't apply here.
        const string Description = "Update a service. Omitted flags keep their current values; the defaults apply only to new services";
        Symbol[] symbols = [id, rollback, .. DockerNames.AddTo(flags.ForUpdate), .. wait.Symbols];
        return cli.CreateCommand("update", Description, symbols, async run =>
        {
            Service service = await run.Client.Services.ResolveAsync(run.Get(id), run.Cancellation);
            if (run.Get(rollback))
            {
                if (flags.ForUpdate.OfType<Option>().FirstOrDefault(option => run.Result.IsSet(option)) is { } other)
                {
                    throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        $"--rollback cannot be combined with {other.Name}: run them as separate commands"
                    );
                }

                await RollbackCommand.RollBackAsync(run, service, revision: null);
            }
            else
            {
                var mapper = new ServiceSpecMapper(flags, run.Result)
                {
                    NetworkIds = await flags.Network.ResolveAsync(run),
                    RemovedIds = service.Spec.Task?.Container is null ? await FindRemovedAsync(run, flags) : new HashSet<string>(),
                };
                string? image = run.Get(flags.Image);
                Action<ServiceSpec> setImage = await flags.Registry.PrepareAsync(
                    run,
                    image ?? service.Spec.Task?.Container?.Image,
                    isNew: image is not null
                );
                ServiceSpec updated = service.Spec.Clone();
                mapper.Apply(updated);
                await run.WarnAboutDataAsync(updated, service.Spec);
                bool hasChanged = await run.Client.Services.UpdateIfChangedAsync(
                    service,
                    spec =>
                    {
                        mapper.Apply(spec);
                        setImage(spec);
                        updated = spec;
                    },
                    run.Cancellation
                );
                await WarnAboutLabelsAsync(run, updated);
                await ScaleCommand.WarnIfAutoscalingDisabledAsync(run, service);
                if (!hasChanged)
                {
                    await run.Cli.Error.WriteLineAsync(
                        $"Nothing to change: service {ObjectNaming.GetName(service)} already has these settings. Use --force to replace "
                            + "its tasks anyway."
                    );
                }
            }

            run.Output.WriteLine(service.Id);
            await wait.WaitAsync(run, service.Id);
        });
    }

    private static Command Promote(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var wait = new WaitFlags();
        return cli.CreateCommand("promote", "Promote a canary update to the remaining tasks", [id, .. wait.Symbols], async run =>
        {
            Service service = await run.Client.Services.PromoteAsync(run.Get(id), run.Cancellation);
            run.Output.WriteLine(service.Id);
            await wait.WaitAsync(run, service.Id);
        });
    }

    private static Task WarnAboutLabelsAsync(Invocation run, ServiceSpec spec) =>
        GatewayLabels.FindWarning(spec) is { } warning ? run.Cli.Error.WriteLineAsync($"Warning: {warning}.") : Task.CompletedTask;

    // A process references secrets and configs only by ID and could be using any version, so collect them all.
    private static async Task<HashSet<string>> FindRemovedAsync(Invocation run, ServiceFlags flags)
    {
        var ids = new HashSet<string>(StringComparer.Ordinal);
        foreach (string name in run.Get(flags.RemoveSecret) ?? [])
        {
            ids.UnionWith((await run.Client.Secrets.ListVersionsAsync(name, run.Cancellation)).Select(static s => s.Id));
        }

        foreach (string name in run.Get(flags.RemoveConfig) ?? [])
        {
            ids.UnionWith((await run.Client.Configs.ListVersionsAsync(name, run.Cancellation)).Select(static c => c.Id));
        }

        return ids;
    }

    private static Command Inspect(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("service");
        Option<bool> all = new("--all", "-a") { Description = "Also show old tasks that were replaced or stopped" };
        FormatFlag format = FormatFlag.ForInspect();
        return cli.CreateCommand("inspect", "Inspect services", [ids, all, .. format.Symbols], run =>
            format.PrintEachAsync(
                run,
                ids,
                id => run.Client.Services.ResolveAsync(id, run.Cancellation),
                service => PrintAsync(run, service, run.Get(all))
            )
        );
    }

    private static async Task PrintAsync(Invocation run, Service service, bool all)
    {
        IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(new() { ServiceIds = { service.Id } }, run.Cancellation);
        Names names = await run.ReadNamesAsync();
        IReadOnlyDictionary<string, string> references = await ReferenceNames.ReadAsync(run, [service.Spec?.Task]);
        ServiceStatus status = (await run.Client.Services.GetStatusesAsync([service.Id], run.Cancellation)).SingleOrDefault()
            ?? new ServiceStatus();
        Api.Ext.ScheduleStatus scheduleStatus = service.IsBatchJob()
            ? (await run.Client.Services.GetHistoryAsync(service.Id, run.Cancellation)).Schedule
            : new();
        ServiceFields.Of(service, status, tasks, names, references, scheduleStatus, run.Now).WriteTo(run.Output);
        ClusterTask[] shown = [.. tasks.Where(t => all || TaskTables.IsCurrent(t))];
        if (shown.Length > 0)
        {
            run.Output.WriteLine();
            TaskTables.Inspect(shown, tasks, names, run.Now).WriteTo(run.Output);
        }
    }

    /// <summary>Creates the <c>stack services</c> command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command ListOfStack(Cli cli)
    {
        Argument<string> stack = new("stack") { Description = "Stack name" };
        return CreateList(cli, "services", "List the services in a stack", stack);
    }

    private static Command CreateList(Cli cli, string name, string description, Argument<string>? stack)
    {
        var flags = new ListFlags();
        var filter = new FilterFlag(
            "name=web, mode=global, label=KEY=VALUE or id=ID",
            ["id", "name", "mode", FilterFlag.Label],
            _filterValues
        );
        Symbol[] symbols = [.. stack is null ? Array.Empty<Symbol>() : [stack], filter.Option, .. flags.Symbols];
        return cli.CreateCommand(name, description, symbols, async run =>
        {
            ListServicesRequest.Types.Filters? ofStack = stack is null
                ? null
                : new() { Labels = { [ObjectNaming.StackLabel] = run.Get(stack) } };
            IReadOnlyList<Service> all = await run.Client.Services.ListAsync(ofStack, run.Cancellation);
            if (stack is not null && all.Count == 0)
            {
                await run.Cli.Error.WriteLineAsync($"Nothing found in stack: {run.Get(stack)}");
                return;
            }

            Service[] services = Names.Sort(
                all.Where(s => filter.Matches(run, s, (_, mode) => string.Equals(ModeOf(s), mode, StringComparison.OrdinalIgnoreCase))),
                ObjectNaming.GetName
            );
            IReadOnlyList<ServiceStatus> statuses = run.Get(flags.Quiet)
                ? []
                : await run.Client.Services.GetStatusesAsync(services.Select(static s => s.Id), run.Cancellation);
            run.PrintList(flags, services, static s => s.Id, () => Table(services, statuses));
        });
    }

    // Show Mode only if some service isn't replicated, and Ports only if some service publishes a port. Optional columns come last because
    // scripts read columns by position.
    private static TextTable Table(IReadOnlyList<Service> services, IEnumerable<ServiceStatus> statuses)
    {
        Dictionary<string, ServiceStatus> byId = statuses.ToDictionary(static s => s.ServiceId);
        TextTable table = TextTable
            .Of(
                services,
                ("ID", static s => s.Id),
                ("Name", ObjectNaming.GetName),
                ("Image", static s => (s.Spec?.Task).GetWorkName()),
                ("Replicas", s => ServiceFields.Replicas(s, byId.GetValueOrDefault(s.Id) ?? new ServiceStatus()))
            )
            .AddColumn(
                "Mode",
                services.Select(ModeOf),
                isShown: services.Any(static s => s.Spec?.ModeCase != ServiceSpec.ModeOneofCase.Replicated)
            )
            .AddColumn("Ports", services.Select(PortsOf), isShown: services.Any(static s => PortsOf(s).Length > 0));
        table = services.Any(static s => RangeOf(s).Length > 0) ? table.AddColumn("Scaling", services.Select(RangeOf)) : table;
        return services.Any(static s => UpdateOf(s).Length > 0) ? table.AddColumn("Update", services.Select(UpdateOf)) : table;
    }

    private static string UpdateOf(Service service)
    {
        if (service.HasWaitingCanaries())
        {
            return service.Spec.GetCanaryPromotionDelay() is null ? "canary awaiting promotion" : "canary awaiting automatic promotion";
        }

        if (service.HasActiveCanaries())
        {
            return "canary starting";
        }

        return service.UpdateStatus?.State switch
        {
            UpdateStatus.Types.UpdateState.Paused => "paused after a failure",
            UpdateStatus.Types.UpdateState.RollbackPaused => "rollback paused after a failure",
            UpdateStatus.Types.UpdateState.RollbackCompleted when service.HasAutomaticRollback() => "rolled back",
            _ => "",
        };
    }

    private static string RangeOf(Service service) => ScalingFlags.FindRange(service.Spec) ?? "";

    private static string PortsOf(Service service) => string.Join(", ", (service.Endpoint?.Ports ?? []).Select(TaskFields.Port));

    // Returns Docker's mode names: replicated, global, replicated-job and global-job.
    private static string ModeOf(Service service) =>
        Wire.Name(service.Spec?.ModeCase ?? ServiceSpec.ModeOneofCase.None).ToLowerInvariant().Replace('_', '-');

    private static Command Remove(Cli cli)
    {
        Argument<string[]> ids = ObjectArguments.Ids("service");
        return cli.CreateCommand("remove", "Remove services", [ids], run => run.ForEachAsync(ids, async id =>
            {
                Service service = await run.Client.Services.ResolveAsync(id, run.Cancellation);
                await run.WarnAsync(await run.Client.Services.FindAnonymousVolumesAsync(service.Id, run.Cancellation));
                await run.Client.Services.RemoveAsync(service.Id, run.Cancellation);
                run.Output.WriteLine(id);
            }));
    }
}
