// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Checks that swarmctl supports every command and option of SwarmKit's swarmctl, so that existing scripts keep working.</summary>
public sealed class SwarmKitFlagTests
{
    [Theory]
    [InlineData("cluster inspect", "")]
    [InlineData("cluster ls", "-q --quiet")]
    [InlineData("cluster unlock-key", "")]
    [InlineData(
        "cluster update",
        "--autolock --certexpiry --heartbeatperiod --log-driver --log-opt --rotate-join-token --rotate-unlock-key --taskhistory"
    )]
    [InlineData("config create", "-f --file")]
    [InlineData("config inspect", "")]
    [InlineData("config ls", "-q --quiet")]
    [InlineData("config remove", "")]
    [InlineData("network create", "--driver --gateway --ip-range --ipam-driver --name --opts --subnet")]
    [InlineData("network inspect", "")]
    [InlineData("network ls", "-q --quiet")]
    [InlineData("network remove", "")]
    [InlineData("node activate", "")]
    [InlineData("node demote", "")]
    [InlineData("node drain", "")]
    [InlineData("node inspect", "-a --all")]
    [InlineData("node ls", "-q --quiet")]
    [InlineData("node pause", "")]
    [InlineData("node promote", "")]
    [InlineData("node remove", "-f --force")]
    [InlineData("node update", "--label")]
    [InlineData("secret create", "-d --driver -f --file")]
    [InlineData("secret inspect", "")]
    [InlineData("secret ls", "-q --quiet")]
    [InlineData("secret remove", "")]
    [InlineData(
        "service create",
        "--args --bind --command --constraint --cpu-limit --cpu-reservation --env --generic-resources --hostname "
            + "--image --init --label --log-driver --log-opt --memory-limit --memory-reservation --mode --name --network "
            + "--npipe --open-stdin --ports --replicas --replicas-max-per-node --restart-condition --restart-delay "
            + "--restart-max-attempts --restart-window --rollback-delay --rollback-on-failure --rollback-order "
            + "--rollback-parallelism --secret --tmpfs --tty --ulimit --update-delay --update-on-failure --update-order "
            + "--update-parallelism --volume"
    )]
    [InlineData("service inspect", "-a --all")]
    [InlineData("service logs", "-f --follow")]
    [InlineData("service ls", "-q --quiet")]
    [InlineData("service remove", "")]
    [InlineData(
        "service update",
        "--add-capability --add-config --add-secret --args --bind --command --constraint --cpu-limit --cpu-reservation "
            + "--env --force --generic-resources --hostname --image --init --label --log-driver --log-opt --memory-limit "
            + "--memory-reservation --name --network --npipe --open-stdin --ports --replicas --replicas-max-per-node "
            + "--restart-condition --restart-delay --restart-max-attempts --restart-window --rm-capability --rm-config "
            + "--rm-secret --rollback-delay --rollback-on-failure --rollback-order --rollback-parallelism --tmpfs --tty "
            + "--ulimit --update-delay --update-on-failure --update-order --update-parallelism --volume"
    )]
    [InlineData("task inspect", "")]
    [InlineData("task ls", "-a --all -q --quiet")]
    [InlineData("task remove", "")]
    public void Command_HasTheFlagsOfTheReference(string command, string flags)
    {
        Command found = command.Split(' ').Aggregate((Command)Root(), static (c, name) => Sub(c, name));

        Assert.Empty(flags.Split(' ', StringSplitOptions.RemoveEmptyEntries).Except(Names(found.Options)));
    }

    [Theory]
    [InlineData("create", "--secret --config --env-file")]
    [InlineData(
        "update",
        "--rollback --force --constraint-add --constraint-rm --placement-pref-add --placement-pref-rm "
            + "--container-label-add --container-label-rm --env-add --env-rm --label-add "
            + "--label-rm --mount-add --mount-rm --network-add --network-rm --publish-add --publish-rm --port-add --port-rm --secret-add "
            + "--secret-rm --config-add --config-rm --dns-add --dns-rm --dns-option-add --dns-option-rm --dns-search-add --dns-search-rm "
            + "--group-add --group-rm --host-add --host-rm --sysctl-add --sysctl-rm --ulimit-add --ulimit-rm --generic-resource-add "
            + "--generic-resource-rm --args"
    )]
    public void Service_HasTheFlagsOfDocker(string command, string more)
    {
        const string Flags =
            "--constraint --container-label --dns --dns-option --dns-search --endpoint-mode --env --group --health-cmd "
            + "--health-interval --health-retries --health-start-interval --health-start-period --health-timeout --host "
            + "--hostname --image --init --label --limit-pids --log-driver --log-opt --mount --memory-swap --memory-swappiness "
            + "--network --no-healthcheck --oom-score-adj --placement-pref --publish -p --read-only --replicas "
            + "--replicas-max-per-node --restart-condition --restart-delay --restart-max-attempts --restart-window "
            + "--rollback-delay --rollback-failure-action --rollback-max-failure-ratio --rollback-monitor --rollback-order "
            + "--rollback-parallelism --stop-grace-period --stop-signal --sysctl --tty --ulimit --update-delay "
            + "--update-failure-action --update-max-failure-ratio --update-monitor --update-order --update-parallelism --user "
            + "--credential-spec --no-resolve-image --with-registry-auth --security-opt --cap-add --cap-drop --limit-cpu --limit-memory "
            + "--reserve-cpu --reserve-memory --generic-resource --workdir -w -u -e -l -t --detach -d --quiet -q --max-concurrent --entrypoint "
            + "--isolation";

        Assert.Empty($"{Flags} {more}".Split(' ').Except(Names(Sub(Sub(Root(), "service"), command).Options)));
    }

    [Theory]
    [InlineData("config create", "-l --label --template-driver")]
    [InlineData("config inspect", "-f --format --pretty")]
    [InlineData("config ls", "-f --filter --format -q --quiet")]
    [InlineData(
        "network create",
        "-d --driver -o --opt --subnet --gateway --ip-range --aux-address --ipam-driver --ipv4 --ipv6 --internal --attachable --ingress --label "
            + "--scope --ipam-opt --config-only --config-from"
    )]
    [InlineData("network connect", "--alias --driver-opt --gw-priority --ip --ip6 --link --link-local-ip")]
    [InlineData("network disconnect", "-f --force")]
    [InlineData("network inspect", "-f --format -v --verbose")]
    [InlineData("network ls", "-f --filter --format --no-trunc -q --quiet")]
    [InlineData("network prune", "-f --force --filter")]
    [InlineData("node inspect", "-f --format --pretty")]
    [InlineData("node ls", "-f --filter --format -q --quiet")]
    [InlineData("node ps", "-f --filter --format --no-trunc -q --quiet")]
    [InlineData("node rm", "-f --force")]
    [InlineData("node update", "--availability --label-add --label-rm --role")]
    [InlineData("secret create", "-d --driver -l --label --template-driver")]
    [InlineData("secret inspect", "-f --format --pretty")]
    [InlineData("secret ls", "-f --filter --format -q --quiet")]
    [InlineData("service inspect", "-f --format --pretty")]
    [InlineData("service logs", "--details -f --follow --no-task-ids --no-trunc --raw --since -n --tail -t --timestamps")]
    [InlineData("service ls", "-f --filter --format -q --quiet")]
    [InlineData("service ps", "-f --filter --format --no-trunc -q --quiet")]
    [InlineData("service rollback", "-d --detach -q --quiet")]
    [InlineData("service scale", "-d --detach")]
    [InlineData("stack config", "-c --compose-file --skip-interpolation")]
    [InlineData("stack deploy", "-c --compose-file -d --detach --prune -q --quiet --resolve-image --with-registry-auth")]
    [InlineData("stack ls", "--format")]
    [InlineData("stack ps", "-f --filter --format --no-trunc -q --quiet")]
    [InlineData("stack rm", "-d --detach")]
    [InlineData("stack services", "-f --filter --format -q --quiet")]
    [InlineData("volume inspect", "-f --format")]
    [InlineData("volume ls", "--cluster -f --filter --format -q --quiet")]
    [InlineData("volume prune", "-a --all -f --force --filter")]
    [InlineData("volume rm", "-f --force")]
    public void Command_HasTheFlagsOfDocker(string command, string flags)
    {
        Command found = command.Split(' ').Aggregate((Command)Root(), static (c, name) => Sub(c, name));

        Assert.Empty(flags.Split(' ').Except(Names(found.Options)));
    }

    [Theory]
    [InlineData("service", "create inspect logs ls ps rm rollback scale update")]
    [InlineData("node", "demote inspect ls promote ps rm update")]
    [InlineData("secret", "create inspect ls rm")]
    [InlineData("config", "create inspect ls rm")]
    [InlineData("stack", "config deploy ls ps rm services")]
    [InlineData("network", "connect create disconnect inspect ls prune rm")]
    [InlineData("volume", "create inspect ls prune rm update")]
    public void Group_HasTheCommandsOfDocker(string group, string commands) =>
        Assert.All(commands.Split(' '), name => Sub(Sub(Root(), group), name));

    [Theory]
    [InlineData("cluster ls", "list")]
    [InlineData("node ls", "list")]
    [InlineData("service ls", "list")]
    [InlineData("task ls", "list")]
    [InlineData("secret ls", "list")]
    [InlineData("config ls", "list")]
    [InlineData("network ls", "list")]
    [InlineData("node remove", "rm")]
    [InlineData("service remove", "rm")]
    [InlineData("task remove", "rm")]
    [InlineData("secret remove", "rm")]
    [InlineData("config remove", "rm")]
    [InlineData("network remove", "rm")]
    [InlineData("stack deploy", "up")]
    [InlineData("stack rm", "down")]
    [InlineData("stack rm", "remove")]
    public void Command_HasItsOtherName(string command, string other)
    {
        string[] path = command.Split(' ');
        Command group = Sub(Root(), path[0]);

        Assert.Same(Sub(group, path[1]), Sub(group, other));
    }

    [Fact]
    public void Root_HasTheGlobalFlags()
    {
        RootCommand root = Root();

        Assert.Empty(((string[])["-s", "--socket", "-n", "--no-resolve"]).Except(Names(root.Options.Where(static o => o.Recursive))));
        Assert.NotNull(Sub(root, "version"));
    }

    [Fact]
    public void Lists_ThatTakeFreeText_KeepTheirCommas()
    {
        // These values never contain a comma, so it can serve as a separator. Other flags' values are not split.
        string[] separated =
        [
            "--add-capability",
            "--rm-capability",
            "--rm-config",
            "--rm-secret",
            "--constraint",
            "--constraint-add",
            "--group",
            "--device",
            "--dns",
            "--dns-option",
            "--dns-search",
            "--group-add",
            "--dns-add",
            "--dns-option-add",
            "--dns-search-add",
            "--network",
            "--network-rm",
            "--start-after",
            "--follow-secret",
            "--follow-config",
            "--node",
        ];
        Option<string[]>[] lists = [.. Leaves(Root()).SelectMany(static c => c.Options).OfType<Option<string[]>>()];

        string[] cut = [.. lists.Where(static o => Values(o, "a=b,c").Length > 1).Select(static o => o.Name).Distinct()];

        Assert.Empty(cut.Except(separated));
        Assert.Superset(
            new HashSet<string> { "--args", "--command", "--container-label", "--env", "--label", "--log-opt", "--opts", "--sysctl" },
            lists.Select(static o => o.Name).Except(cut).ToHashSet()
        );
    }

    private static IEnumerable<Command> Leaves(Command command) =>
        command.Subcommands.Count == 0 ? [command] : command.Subcommands.SelectMany(Leaves);

    private static string[] Values(Option<string[]> option, string value)
    {
        ParseResult result = new Command("test") { option }.Parse([option.Name, value]);
        return result.Errors.Count > 0 ? [] : result.GetValue(option)!;
    }

    private static RootCommand Root() =>
        App.Build(
            new Cli(
                TextWriter.Null,
                TextWriter.Null,
                TimeProvider.System,
                static _ => throw new InvalidOperationException("nothing is run"),
                live: false
            )
        );

    private static Command Sub(Command command, string name) =>
        Assert.Single(command.Subcommands, c => c.Name == name || c.Aliases.Contains(name));

    private static IEnumerable<string> Names(IEnumerable<Option> options) => options.SelectMany(static o => o.Aliases.Prepend(o.Name));
}
