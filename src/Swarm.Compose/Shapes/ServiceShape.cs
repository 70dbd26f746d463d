// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The schema for a Compose service.</summary>
internal static class ServiceShape
{
    private static readonly Shape _file = Shapes.Keys(
        new()
        {
            ["source"] = Shapes.Text,
            ["target"] = Shapes.Text,
            ["uid"] = Shapes.Number,
            ["gid"] = Shapes.Number,
            ["mode"] = Shapes.Mode(ComposeText.MaxPermissions),
        }
    );

    private static readonly Shape _healthCheck = Shapes.Keys(
        new()
        {
            // A plain string is run as a shell command.
            ["test"] = static (node, scope) =>
                node is ComposeScalar
                    ? new ComposeList(node.At, [new ComposeScalar(node.At, ContainerBuilder.ShellTest), node], node.Merge)
                    : Shapes.Strings(node, scope),
            ["interval"] = Shapes.Duration,
            ["timeout"] = Shapes.Duration,
            ["retries"] = Shapes.Number,
            ["start_period"] = Shapes.Duration,
            ["start_interval"] = Shapes.Duration,
            ["disable"] = Shapes.Flag,
        }
    );

    private static readonly Shape _limit = Shapes.Keys(
        new() { ["soft"] = Shapes.Value(ComposeText.ParseSigned), ["hard"] = Shapes.Value(ComposeText.ParseSigned) }
    );

    private static readonly Shape _device = Shapes.Keys(
        new()
        {
            ["source"] = Shapes.Text,
            ["target"] = Shapes.Text,
            ["permissions"] = Shapes.Text,
        }
    );

    private static readonly Shape _network = Shapes.Keys(
        new()
        {
            ["aliases"] = Shapes.Strings,
            ["driver_opts"] = Shapes.Labels,
            ["ipv4_address"] = Shapes.Ignored("the cluster assigns task addresses"),
            ["ipv6_address"] = Shapes.Ignored("the cluster assigns task addresses"),
            ["link_local_ips"] = Shapes.Ignored("the cluster assigns task addresses"),
            ["mac_address"] = Shapes.Ignored("the cluster assigns task addresses"),
            ["interface_name"] = Shapes.Ignored("the node assigns interface names"),
            ["priority"] = Shapes.Ignored("the node connects networks in name order"),
            ["gw_priority"] = Shapes.Ignored("the node selects the gateway"),
        }
    );

    private static readonly Shape _dependency = Shapes.Keys(
        new()
        {
            ["condition"] = Shapes.OneOf("service_started", "service_healthy", "service_completed_successfully"),
            ["required"] = Shapes.Flag,
            ["restart"] = Shapes.Ignored("a service keeps running when its dependency restarts"),
        }
    );

    private static readonly Shape _extends = Shapes.Keys(new() { ["service"] = Shapes.Text, ["file"] = Shapes.Text });

    private static readonly Shape _process = Shapes.Keys(new() { ["command"] = Shapes.Words, ["running_when_listening"] = Shapes.Flag });

    private static readonly Dictionary<string, Shape> _keys = new(StringComparer.Ordinal)
    {
        ["image"] = Shapes.Text,
        ["command"] = Shapes.Words,
        ["entrypoint"] = Shapes.Words,
        ["environment"] = ReadEnvironment,
        ["env_file"] = EnvironmentFileShape.List,
        ["hostname"] = Shapes.Text,
        ["working_dir"] = Shapes.Text,
        ["user"] = Shapes.Text,
        ["group_add"] = Shapes.Strings,
        ["labels"] = Shapes.Labels,
        ["pull_policy"] = Shapes.Text,
        ["stop_signal"] = Shapes.Text,
        ["stop_grace_period"] = Shapes.Duration,
        ["init"] = Shapes.Flag,
        ["tty"] = Shapes.Flag,
        ["stdin_open"] = Shapes.Flag,
        ["read_only"] = Shapes.Flag,
        ["isolation"] = Shapes.OneOf("default", "process", "hyperv"),
        ["sysctls"] = Shapes.Labels,
        ["cap_add"] = Shapes.Strings,
        ["cap_drop"] = Shapes.Strings,
        ["security_opt"] = ReadSecurityOptions,
        ["runtime"] = Shapes.Text,
        ["privileged"] = Shapes.Flag,
        ["devices"] = Shapes.List(static (node, scope) => node is ComposeMap ? _device(node, scope) : Shapes.Text(node, scope)),
        ["storage_opt"] = Shapes.Keys(new() { ["size"] = Shapes.Bytes }),
        ["ulimits"] = Shapes.Named(
            static (node, scope) =>
                _limit(node is ComposeScalar ? new ComposeMap(node.At, []).With("soft", node).With("hard", node) : node, scope)
        ),
        ["oom_score_adj"] = Shapes.Value(ComposeText.ParseSigned),
        ["dns"] = Shapes.Strings,
        ["dns_search"] = Shapes.Strings,
        ["dns_opt"] = Shapes.Strings,
        ["extra_hosts"] = ReadHosts,
        ["healthcheck"] = _healthCheck,
        ["logging"] = Shapes.Keys(new() { ["driver"] = Shapes.Text, ["options"] = Shapes.Labels }),
        ["credential_spec"] = Shapes.Keys(
            new()
            {
                ["file"] = Shapes.Text,
                ["registry"] = Shapes.Text,
                ["config"] = Shapes.Text,
            }
        ),
        ["network_mode"] = static (node, scope) =>
            node is ComposeScalar { Text: "none" }
                ? node
                : Shapes.Ignored("use networks. For host networking, add an external network named host")(node, scope),
        ["networks"] = static (node, scope) => ReadNames(node, _network, scope),
        ["ports"] = PortShape.List,
        ["volumes"] = MountShape.List,
        ["tmpfs"] = MountShape.Tmpfs,
        ["secrets"] = Shapes.List(ReadFileReference),
        ["configs"] = Shapes.List(ReadFileReference),
        ["depends_on"] = static (node, scope) => ReadNames(node, _dependency, scope),
        ["deploy"] = DeployShape.Section,
        ["restart"] = ReadRestart,
        ["profiles"] = Shapes.Strings,
        ["extends"] = static (node, scope) =>
            node is ComposeScalar ? new ComposeMap(node.At, []).With("service", node) : _extends(node, scope),
        ["x-swarm-process"] = static (node, scope) =>
            _process(node is ComposeMap ? node : new ComposeMap(node.At, [], node.Merge).With("command", node), scope),
        ["scale"] = Shapes.Number,
        ["cpus"] = Shapes.Value(SpecParser.ParseCpus),
        ["mem_limit"] = Shapes.Bytes,
        ["mem_reservation"] = Shapes.Bytes,
        ["pids_limit"] = Shapes.Value(ComposeText.ParseSigned),
    };

    private static readonly Shape _service = Shapes.Keys(
        new Dictionary<string, Shape>([.. _keys, .. IgnoredKeys.OfServices], StringComparer.Ordinal)
    );

    /// <summary>Validates and normalizes a service.</summary>
    /// <param name="node">The service.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The normalized service.</returns>
    public static ComposeNode Read(ComposeNode node, ComposeScope scope)
    {
        // As in Docker Compose, a command without a value restores the image's.
        ComposeMap service = Shapes.RequireMap(node);
        foreach (ComposeEntry command in service.Entries.Where(static e => e is { Key: "command" or "entrypoint", Value.IsNull: true }))
        {
            service = service.With(command.Key, command.Value.With(MergeMode.Remove));
        }

        return MovedKeys.Move((ComposeMap)_service(service, scope)!, scope);
    }

    // A variable without a value inherits it from the deploying user's environment.
    private static ComposeNode? ReadEnvironment(ComposeNode node, ComposeScope scope)
    {
        return Shapes.Pairs(node, scope) is ComposeMap variables ? variables.With([.. variables.Entries.Select(Complete)]) : node;

        ComposeEntry Complete(ComposeEntry variable)
        {
            if (variable.Value.IsNull && variable.Value.Merge != MergeMode.Remove && scope.FindVariable(variable.Key) is { } value)
            {
                return variable with { Value = new ComposeScalar(variable.At, scope.Escape(value)) };
            }

            return variable;
        }
    }

    // Normalizes hosts to NAME:ADDRESS. The input may use = instead of the colon, or brackets around an IPv6 address.
    private static ComposeList ReadHosts(ComposeNode node, ComposeScope scope)
    {
        IEnumerable<ComposeScalar> hosts = node is ComposeMap map
            ? map.Entries.SelectMany(e =>
                ((ComposeList)Shapes.Strings(e.Value, scope)!)
                    .Items.Cast<ComposeScalar>()
                    .Select(a => new ComposeScalar(e.At, $"{e.Key}:{a.Text}"))
            )
            : ((ComposeList)Shapes.Strings(node, scope)!).Items.Cast<ComposeScalar>();
        return new ComposeList(node.At, [.. hosts.Select(h => scope.Keeps(h) ? h : Normalize(h))], node.Merge);

        static ComposeScalar Normalize(ComposeScalar host)
        {
            int separator = host.Text.AsSpan().IndexOfAny('=', ':');
            string address = host.Text[(separator + 1)..].Trim('[', ']');
            return separator > 0 && address.Length > 0
                ? new ComposeScalar(host.At, $"{host.Text[..separator]}:{address}")
                : throw host.Reject($"\"{host.Text}\" is not a valid host entry: use NAME:ADDRESS, such as database:10.0.0.5");
        }
    }

    // As in Docker, a seccomp profile is specified as a file path.
    private static ComposeList ReadSecurityOptions(ComposeNode node, ComposeScope scope)
    {
        var options = (ComposeList)Shapes.Strings(node, scope)!;
        return new ComposeList(options.At, [.. options.Items.Cast<ComposeScalar>().Select(Normalize)], options.Merge);

        ComposeScalar Normalize(ComposeScalar option)
        {
            const string Seccomp = "seccomp";
            bool isSeccomp =
                option.Text.StartsWith(Seccomp + "=", StringComparison.Ordinal)
                || option.Text.StartsWith(Seccomp + ":", StringComparison.Ordinal);
            string profile = isSeccomp ? option.Text[(Seccomp.Length + 1)..] : "";
            return profile is "" or "unconfined" or "builtin" || profile[0] == '{' || scope.Keeps(option)
                ? option
                : new ComposeScalar(option.At, $"{Seccomp}={scope.GetPath(profile)}");
        }
    }

    // A list of names is shorthand for a mapping with empty values. It stays a list if it has unexpanded variables, because mapping keys
    // are not interpolated.
    private static ComposeNode? ReadNames(ComposeNode node, Shape value, ComposeScope scope)
    {
        if (node is not ComposeList list)
        {
            return Shapes.Named(value)(node, scope);
        }

        ComposeScalar[] names = [.. list.Items.Select(Shapes.RequireScalar).DistinctBy(static i => i.Text)];
        return scope.KeepsAny(list)
            ? list
            : new ComposeMap(list.At, [.. names.Select(static n => new ComposeEntry(n.Text, n.At, new ComposeMap(n.At, [])))], list.Merge);
    }

    private static ComposeNode? ReadFileReference(ComposeNode node, ComposeScope scope)
    {
        ComposeNode file = node is ComposeScalar ? new ComposeMap(node.At, []).With("source", node) : _file(node, scope)!;
        return ((ComposeMap)file).Text("source").Length > 0 ? file : throw node.Reject("the key source is missing");
    }

    private static ComposeNode? ReadRestart(ComposeNode node, ComposeScope scope)
    {
        string text = Shapes.RequireScalar(node).Text;
        string[] parts = text.Split(':');
        bool isValid =
            scope.Keeps(text)
            || text is "no" or "always" or "unless-stopped" or "on-failure"
            || (parts is ["on-failure", var number] && number.Length > 0 && number.All(char.IsAsciiDigit));
        return isValid ? node : throw node.Reject($"\"{text}\" is not valid: use no, always, unless-stopped, on-failure or on-failure:3");
    }
}
