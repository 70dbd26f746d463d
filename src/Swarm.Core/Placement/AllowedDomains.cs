// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Text;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The names and address ranges that a run or sandbox may reach through its node's proxy. Immutable.</summary>
/// <remarks>The container itself has no network, so a node that ignores these labels lets nothing out.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AllowedDomains
{
    /// <summary>The service label with the comma-separated list, which may be empty.</summary>
    public const string Label = TaskSettings.AllowedDomainsLabel;

    /// <summary>The service label that counts the changes to the list, so that a node never goes back to an older one.</summary>
    public static readonly TypedLabel<long> VersionLabel = TypedLabel.Number("swarm.ext.v1.allowed-domains-version", 0, long.MaxValue);

    private const int MaxEntries = 256;
    private const int MaxLength = 8 << 10;
    private const int MaxNameLength = 253;
    private const int MaxLabelLength = 63;

    private readonly List<(string Pattern, int? Port)> _names = [];
    private readonly List<EgressRange> _ranges = [];
    private readonly SortedSet<string> _entries = new(StringComparer.Ordinal);

    private AllowedDomains() { }

    /// <summary>Gets the entries in canonical form, sorted.</summary>
    public IReadOnlyCollection<string> Entries => _entries;

    /// <summary>Creates a list from names, wildcards, addresses and ranges.</summary>
    /// <exception cref="SwarmException">InvalidArgument: an entry is invalid, or there are too many.</exception>
    public static AllowedDomains Create(IEnumerable<string> entries)
    {
        var list = new AllowedDomains();
        foreach (string? entry in entries)
        {
            list.Add(entry ?? "");
        }

        return list._entries.Count <= MaxEntries && list.ToString().Length <= MaxLength
            ? list
            : throw Invalid($"the allowed domains cannot exceed {MaxEntries} entries or {MaxLength} characters: use wildcards");
    }

    /// <summary>Gets whether a task uses the proxy.</summary>
    public static bool AppliesTo(ClusterTask task) => task.ServiceAnnotations?.Labels.ContainsKey(Label) == true;

    /// <summary>Gets a task's list. It is empty if the label is missing, or if this version doesn't understand it.</summary>
    public static AllowedDomains Of(ClusterTask task)
    {
        try
        {
            return Parse(task.ServiceAnnotations?.Labels.GetValueOrDefault(Label) ?? "");
        }
        catch (SwarmException)
        {
            return new AllowedDomains();
        }
    }

    /// <summary>Gets how often a task's list has changed.</summary>
    public static long GetVersion(ClusterTask task) => VersionLabel.Get(task.ServiceAnnotations) ?? 0;

    /// <summary>Returns a host name in lowercase and without a trailing dot, or null if it is not a valid ASCII name.</summary>
    public static string? NormalizeName(string host)
    {
        string name = host.EndsWith('.') ? host[..^1] : host;
        string[] labels = name.Split('.');
        bool isValid = name.Length <= MaxNameLength && labels.All(IsValidLabel);

        // Resolvers read names such as 127.1 and 0x7f000001 as addresses.
        return isValid && char.IsAsciiLetter(labels[^1][0]) ? name.ToLowerInvariant() : null;

        static bool IsValidLabel(string label) =>
            label.Length is > 0 and <= MaxLabelLength && label.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
    }

    /// <summary>Rejects an invalid list, and settings that would defeat it.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the settings are invalid.</exception>
    public static void Validate(string text, TaskSpec task)
    {
        _ = Parse(text);
        if (task.Container is not { } container || EgressPolicy.GetText(container) != EgressPolicy.NoneText)
        {
            throw Invalid("only a container without a network can be limited to domains: remove AllowDomains, or Network and Trusted");
        }

        if (ContainerSettings.IsPrivileged(container) || container.CapabilityAdd.Any(EgressPolicy.CanEscape))
        {
            throw Invalid("privileged mode, SYS_ADMIN and SYS_MODULE could bypass the allowed domains: remove one of these settings");
        }
    }

    /// <summary>Returns a copy of a task that has this list as its next version.</summary>
    public ClusterTask ApplyTo(ClusterTask task)
    {
        ClusterTask changed = task.WithServiceAnnotations(task.ServiceAnnotations.Clone());
        changed.ServiceAnnotations.Labels[Label] = ToString();
        VersionLabel.Set(changed.ServiceAnnotations.Labels, GetVersion(task) + 1);
        return changed;
    }

    /// <summary>Gets whether a port is allowed for a name that <see cref="NormalizeName"/> returned.</summary>
    public bool Allows(string name, int port) =>
        _names.Exists(entry => Matches(entry.Pattern, name) && (entry.Port is null ? port is 80 or 443 : port == entry.Port));

    /// <summary>Gets whether an entry other than <c>*</c> covers a name, so that the application has chosen to trust its domain.</summary>
    public bool Mentions(string name) => _names.Exists(entry => entry.Pattern != "*" && Matches(entry.Pattern, name));

    /// <summary>Gets whether an address and port are in a listed range.</summary>
    public bool Allows(IPAddress address, int port) => _ranges.Exists(range => range.Contains(address, port));

    /// <summary>Returns the label value.</summary>
    public override string ToString() => string.Join(',', _entries);

    private static AllowedDomains Parse(string text) => Create(text.Split(',', StringSplitOptions.RemoveEmptyEntries));

    private static bool Matches(string pattern, string name) =>
        pattern[0] == '*' ? name.AsSpan().EndsWith(pattern.AsSpan(1), StringComparison.Ordinal) : name == pattern;

    private static string? NormalizePattern(string pattern)
    {
        if (pattern == "*")
        {
            return pattern;
        }

        string prefix = pattern.StartsWith("*.", StringComparison.Ordinal) ? "*." : "";
        string host = pattern[prefix.Length..];
        try
        {
            string ascii = Ascii.IsValid(host) ? host : new IdnMapping().GetAscii(host.ToLowerInvariant());
            return NormalizeName(ascii) is { } name ? prefix + name : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static SwarmException Invalid(string message) => new(SwarmErrorCode.InvalidArgument, message);

    private void Add(string entry)
    {
        if (EgressRange.IsAddress(entry))
        {
            var range = EgressRange.Parse(entry);
            _ranges.Add(range);
            _entries.Add(range.ToString());
            return;
        }

        string[] parts = entry.Split(':', 2);
        int? port = parts.Length == 2 ? TypedLabel.ParseNumber(parts[1], 0, 65535) ?? 0 : null;
        if (port == 0 || NormalizePattern(parts[0]) is not { } pattern)
        {
            throw Invalid($"'{entry}' is not a valid domain: use a name such as example.com, *.example.com or example.com:8443");
        }

        _names.Add((pattern, port));
        _entries.Add(port is null ? pattern : $"{pattern}:{port}");
    }
}
