// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Samples.Swarmctl;

/// <summary>Container flags from <c>docker service</c> that SwarmKit's swarmctl lacks.</summary>
internal sealed class ContainerFlags
{
    private readonly EditFlags _group = Values("--group", "supplementary user groups", "group");

    private readonly Option<bool?> _readOnly = new("--read-only") { Description = "Mount the container's root file system as read-only" };

    private readonly EditFlags _dns = Values("--dns", "DNS servers", "address");

    private readonly EditFlags _dnsSearch = Values("--dns-search", "DNS search domains", "domain");

    private readonly EditFlags _dnsOption = Values("--dns-option", "DNS options, such as ndots:2", "option");

    private readonly EditFlags _sysctl = new(Flag.Pairs, "--sysctl", "kernel parameters (sysctls)", EditFlags.KeyOf);

    private readonly Option<string[]> _security = Flag.Texts(
        "--security-opt",
        "Security options: no-new-privileges, seccomp=unconfined or seccomp=FILE, apparmor=PROFILE, label=type:TYPE",
        "option"
    );

    private readonly Option<string?> _credentialSpec = Flag.Text(
        "--credential-spec",
        "Credential spec for a Windows managed service account: file://NAME, registry://KEY or config://NAME",
        "source"
    );

    private readonly Option<long?> _maxPids = Flag.Value(
        "--limit-pids",
        "Maximum number of processes in a container (0 for no limit)",
        "number",
        static t => Parse.Number(t, 0, long.MaxValue)
    );

    private readonly Option<long?> _oomScore = Flag.Value(
        "--oom-score-adj",
        "Adjust the container's out-of-memory (OOM) score (-1000 to 1000)",
        "number",
        static t => Parse.Number(t, -1000, 1000)
    );

    private readonly Option<string?> _isolation = Flag.OneOf(
        "--isolation",
        "Windows container isolation mode: default, process or hyperv",
        "default",
        "process",
        "hyperv"
    );

    private readonly Option<string?> _runtime = Flag.Text(
        "--container-runtime",
        "Container runtime, such as runsc, on nodes that allow it (empty for the default)",
        "name"
    );

    private readonly Option<bool?> _privileged = new("--privileged") { Description = "Run privileged containers, on nodes that allow it" };

    private readonly Option<string[]> _device = Flag.List(
        "--device",
        "Host devices to add, on nodes that allow them: SOURCE[:TARGET][:PERMISSIONS]",
        "device"
    );

    private readonly Option<string?> _diskLimit = Flag.Text(
        "--limit-disk",
        "Maximum size of a container's writable layer, such as 2g (0 for no limit)",
        "size"
    );

    /// <summary>Gets the container label flags.</summary>
    public EditFlags Label { get; } = new(Flag.Pairs, "--container-label", "container labels", EditFlags.KeyOf);

    /// <summary>Gets the flag that removes mounts.</summary>
    public Option<string[]> RemoveMount { get; } = Flag.Texts("--mount-rm", "Remove a mount by its target path", "target");

    /// <summary>Gets the health check flags.</summary>
    public HealthFlags Health { get; } = new();

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All =>
        [
            .. Lists.Select(static l => l.Replace),
            _readOnly,
            _security,
            _credentialSpec,
            _maxPids,
            _oomScore,
            _isolation,
            _runtime,
            _privileged,
            _device,
            _diskLimit,
            .. Health.All,
        ];

    /// <summary>Gets the update-only flags that add or remove individual values.</summary>
    public IEnumerable<Option> Edits => [.. Lists.SelectMany(static l => l.Edits), RemoveMount];

    private EditFlags[] Lists => [Label, _group, _dns, _dnsSearch, _dnsOption, _sysctl];

    /// <summary>Applies the flags to a container spec.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="builder">A builder that wraps the same container spec.</param>
    public void Apply(ParseResult result, ContainerSpec container, ContainerBuilder builder)
    {
        ApplyLabels(result, container.Labels);
        ApplyIsolation(result, builder);
        _sysctl.Apply(result, container.Sysctls);
        _group.Apply(result, container.Groups);
        if (_dns.IsSet(result) || _dnsSearch.IsSet(result) || _dnsOption.IsSet(result))
        {
            ContainerSpec.Types.DNSConfig dns = container.DnsConfig ??= new();
            _dns.Apply(result, dns.Nameservers);
            _dnsSearch.Apply(result, dns.Search);
            _dnsOption.Apply(result, dns.Options);
        }

        if (result.IsSet(_security))
        {
            container.Privileges = null;
            container.Labels.Remove(ContainerBuilder.AppArmorLabel);
        }

        foreach (string text in result.GetValue(_security) ?? [])
        {
            builder.Security(WithProfile(text));
        }

        if (result.GetValue(_credentialSpec) is { } source)
        {
            builder.Security("credentialspec=" + source);
        }

        container.ReadOnly = result.GetValue(_readOnly) ?? container.ReadOnly;
        container.PidsLimit = result.GetValue(_maxPids) ?? container.PidsLimit;
        container.OomScoreAdj = result.GetValue(_oomScore) ?? container.OomScoreAdj;
        container.Isolation = result.GetWord<ContainerSpec.Types.Isolation>(_isolation) ?? container.Isolation;
        Health.Apply(result, builder);
    }

    // Restrictions are stored as labels too. Replacing the labels must not lift them.
    private void ApplyLabels(ParseResult result, MapField<string, string> labels)
    {
        MapField<string, string> before = labels.Clone();
        Label.Apply(result, labels);
        foreach (string key in before.Keys.Except(result.GetValue(Label.Remove) ?? []))
        {
            if (key.StartsWith("swarm.ext.v1.", StringComparison.Ordinal))
            {
                labels.TryAdd(key, before[key]);
            }
        }
    }

    private void ApplyIsolation(ParseResult result, ContainerBuilder builder)
    {
        if (result.GetValue(_runtime) is { } runtime)
        {
            builder.Runtime(runtime.Length > 0 ? runtime : null);
        }

        if (result.GetValue(_privileged) is { } privileged)
        {
            builder.Privileged(privileged);
        }

        if (result.IsSet(_device))
        {
            builder.NoDevices();
            Array.ForEach(result.GetValue(_device)!, device => builder.Device(device));
        }

        if (result.GetValue(_diskLimit) is { } size)
        {
            builder.DiskLimit(size == "0" ? null : size);
        }
    }

    // As in 'docker run', the seccomp value is the path to a profile file.
    private static string WithProfile(string text)
    {
        const string Seccomp = "seccomp=";
        string path = text.StartsWith(Seccomp, StringComparison.Ordinal) ? text[Seccomp.Length..] : "";
        return path is "" or "unconfined" or "builtin" ? text : Seccomp + UserFiles.ReadRequiredText(path);
    }

    private static EditFlags Values(string name, string values, string valueName) =>
        new((flag, description) => Flag.List(flag, description, valueName), name, values, static value => value, valueName);
}
