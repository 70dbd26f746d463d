// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Isolation = Swarm.Api.ContainerSpec.Types.Isolation;

namespace Swarm.Compose;

/// <summary>Converts a Compose service's container settings.</summary>
internal static class ContainerConverter
{
    private const string AllCapabilities = "ALL";

    /// <summary>Builds the container spec.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Reads files.</param>
    /// <param name="target">The service spec to add the container to.</param>
    /// <exception cref="Swarm.Core.SwarmException">A value is invalid.</exception>
    public static void Apply(ComposeMap service, StackNames names, ComposeScope scope, ServiceSpec target)
    {
        ComposeMap? limits = service.Map("deploy")?.Map("resources")?.Map("limits");
        ContainerSpec spec = target.Task.Container = new ContainerSpec
        {
            Image = service.Text("image"),
            Command = { service.Texts("entrypoint") },
            Args = { service.Texts("command") },
            Env = { GetEnvironment(service) },
            Hostname = service.Text("hostname"),
            Dir = service.Text("working_dir"),
            User = service.Text("user"),
            Groups = { service.Texts("group_add") },
            Init = service.Find("init") is null ? null : service.Flag("init"),
            Tty = service.Flag("tty"),
            OpenStdin = service.Flag("stdin_open"),
            ReadOnly = service.Flag("read_only"),
            StopSignal = service.Text("stop_signal"),
            StopGracePeriod = GoDuration.ToMessage(service.Time("stop_grace_period")),
            Isolation = service.Word("isolation", Isolation.Default),

            // The address is not validated, because it may be "host-gateway".
            Hosts = { service.Texts("extra_hosts").Select(SpecParser.ToHostLine) },
            DnsConfig = ConvertDns(service),
            OomScoreAdj = service.Parse("oom_score_adj", ComposeText.ParseSigned, 0L),

            // In Compose files, -1 means no limit.
            PidsLimit = Math.Max(0, limits?.Parse("pids", ComposeText.ParseSigned, 0L) ?? 0),
            Privileges = new Privileges(),
        };
        var builder = new ContainerBuilder(spec);
        if (service.Map("healthcheck") is { } check)
        {
            SetHealthCheck(check, builder);
        }

        names.AddLabels(spec.Labels, service.Map("labels"));
        if (service.Parse<PullPolicy?>("pull_policy", ParsePullPolicy, null) is { } policy)
        {
            builder.Pull(policy);
        }

        StackNames.AddAll(spec.Sysctls, service.Map("sysctls"));
        spec.Mounts.AddRange(service.List("volumes").Cast<ComposeMap>().Select(m => MountConverter.Convert(m, names, scope)));
        spec.Secrets.AddRange(
            SecretAndConfigConverter
                .GetReferences(service, "secret", names)
                .Select(static s => new SecretReference { SecretName = s.Name, File = s.File })
        );
        spec.Configs.AddRange(
            SecretAndConfigConverter
                .GetReferences(service, "config", names)
                .Select(static c => new ConfigReference { ConfigName = c.Name, File = c.File })
        );
        SetLimits(service, builder);
        SetIsolation(service, builder);
        SetSecurity(service, spec, names, scope);
    }

    /// <summary>Gets a service's environment variables in ordinal order.</summary>
    /// <param name="service">The normalized service definition.</param>
    /// <returns>NAME=VALUE entries, or just NAME for a variable with no value.</returns>
    public static IEnumerable<string> GetEnvironment(ComposeMap service) =>
        (service.Map("environment")?.Entries ?? [])
            .Select(static e => e.Value.IsNull ? e.Key : $"{e.Key}={((ComposeScalar)e.Value).Text}")
            .Order(StringComparer.Ordinal);

    // Without a policy, nodes check the registry on every start, which satisfies any refresh interval.
    private static PullPolicy? ParsePullPolicy(string text) =>
        text switch
        {
            "always" => PullPolicy.Always,
            "missing" or "if_not_present" or "build" => PullPolicy.Missing,
            "never" => PullPolicy.Never,
            "daily" or "weekly" or "refresh" => null,
            _ when text.StartsWith("every_", StringComparison.Ordinal) => null,
            _ => throw new SwarmException(SwarmErrorCode.InvalidArgument, "use always, missing or never"),
        };

    private static ContainerSpec.Types.DNSConfig? ConvertDns(ComposeMap service)
    {
        var dns = new ContainerSpec.Types.DNSConfig
        {
            Nameservers = { service.Texts("dns") },
            Search = { service.Texts("dns_search") },
            Options = { service.Texts("dns_opt") },
        };
        return dns.Nameservers.Count + dns.Search.Count + dns.Options.Count == 0 ? null : dns;
    }

    private static void SetIsolation(ComposeMap service, ContainerBuilder builder)
    {
        if (service.Find("runtime") is ComposeScalar { Text.Length: > 0 } runtime)
        {
            StackConverter.Check(runtime.At, () => builder.Runtime(runtime.Text));
        }

        if (service.Flag("privileged"))
        {
            builder.Privileged();
        }

        foreach (ComposeNode device in service.List("devices"))
        {
            string text = device is ComposeMap map
                ? $"{map.Text("source")}:{map.Text("target", map.Text("source"))}:{map.Text("permissions", "rwm")}"
                : ((ComposeScalar)device).Text;
            StackConverter.Check(device.At, () => builder.Device(text));
        }

        if (service.Map("storage_opt")?.Find("size") is ComposeScalar size)
        {
            StackConverter.Check(size.At, () => builder.DiskLimit(size.Text));
        }
    }

    private static void SetHealthCheck(ComposeMap check, ContainerBuilder builder)
    {
        bool isDisabled = check.Flag("disable");
        if (isDisabled && check.List("test").Count > 0)
        {
            throw check.Reject("the health check is disabled, but it has a test: remove either disable or test");
        }

        ComposeMap values = isDisabled ? ComposeMap.Empty : check;
        int retries = (int)Math.Min(int.MaxValue, values.Parse("retries", ComposeText.ParseNumber, 0UL));
        builder.ConfigureHealthCheck(
            command: null,
            Time("interval"),
            Time("timeout"),
            retries,
            Time("start_period"),
            Time("start_interval")
        );
        builder.Configure(spec => spec.Healthcheck.Test.AddRange(isDisabled ? [ContainerBuilder.NoTest] : check.Texts("test")));

        // Docker stores unset durations as 0.
        TimeSpan Time(string key) => values.Time(key) ?? TimeSpan.Zero;
    }

    private static void SetLimits(ComposeMap service, ContainerBuilder builder)
    {
        // If a capability appears in both lists, cap_add wins.
        Array.ForEach(Normalize(service.Texts("cap_drop")), name => builder.DropCapability(name));
        Array.ForEach(Normalize(service.Texts("cap_add")), name => builder.AddCapability(name));
        foreach (ComposeEntry entry in (service.Map("ulimits")?.Entries ?? []).OrderBy(static e => e.Key, StringComparer.Ordinal))
        {
            var limit = (ComposeMap)entry.Value;
            builder.Ulimit(entry.Key, limit.Parse("soft", ComposeText.ParseSigned, 0L), limit.Parse("hard", ComposeText.ParseSigned, 0L));
        }
    }

    private static string[] Normalize(IEnumerable<string> capabilities)
    {
        const string Prefix = "CAP_";
        string[] names =
        [
            .. capabilities
                .Select(static c => c.Trim().ToUpperInvariant())
                .Select(static c => c == AllCapabilities || c.StartsWith(Prefix, StringComparison.Ordinal) ? c : Prefix + c)
                .Distinct(StringComparer.Ordinal)
                .Order(StringComparer.Ordinal),
        ];
        return names.Contains(AllCapabilities) ? [AllCapabilities] : names;
    }

    private static void SetSecurity(ComposeMap service, ContainerSpec spec, StackNames names, ComposeScope scope)
    {
        const string Profile = "seccomp=";
        foreach (ComposeNode option in service.List("security_opt"))
        {
            string text = ((ComposeScalar)option).Text;
            bool isFile = text.StartsWith(Profile, StringComparison.Ordinal) && ComposeScope.IsAbsolute(text[Profile.Length..]);
            StackConverter.Check(option.At, () =>
                new ContainerBuilder(spec).Security(isFile ? Profile + scope.ReadText(text[Profile.Length..]) : text)
            );
        }

        foreach (ComposeEntry source in service.Map("credential_spec")?.Entries ?? [])
        {
            string place = ((ComposeScalar)source.Value).Text;
            if (source.Key == "config")
            {
                // This config is read by the node rather than mounted in the container.
                place = names.GetName(source.At, "config", place);
                spec.Configs.Add(new ConfigReference { ConfigName = place, Runtime = new RuntimeTarget() });
            }

            string text = $"credentialspec={source.Key}://{place}";
            StackConverter.Check(source.At, () => new ContainerBuilder(spec).Security(text));
        }
    }
}
