// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

// Reads the gateway labels of services.
public sealed partial record PublishedService
{
    private const string Wildcard = "*.";

    private static readonly string[] _protocols = ["http", "https", "h2c"];

    // Timers support at most 2^31 milliseconds.
    private static readonly TypedLabel<TimeSpan> TimeoutLabel = TypedLabel.Duration(
        GatewayLabels.Timeout,
        TimeSpan.FromSeconds(1),
        TimeSpan.FromDays(24),
        "a duration from 1s to 576h, for example 90s or 5m"
    );

    /// <summary>Parses a service's gateway labels.</summary>
    /// <param name="published">The publishing settings, or null if the gateway labels are missing or invalid.</param>
    /// <param name="problem">A message that names the invalid label and how to fix it, or null if there is none.</param>
    /// <returns>True if the service should be published.</returns>
    public static bool TryRead(Service service, [NotNullWhen(true)] out PublishedService? published, out string? problem)
    {
        published = null;
        problem = null;
        if (service.Spec?.Annotations is not { } annotations || !GetLabels(annotations).Any())
        {
            return false;
        }

        MapField<string, string> labels = annotations.Labels;
        problem = FindError(labels);
        if (problem is null)
        {
            published = new PublishedService(
                service.Id,
                annotations.Name,
                string.Join(',', SplitHosts(labels, GatewayLabels.Host).Concat(SplitHosts(labels, GatewayLabels.RedirectFrom))),
                RemoveEmptySegments(labels.GetValueOrDefault(GatewayLabels.Path) ?? ""),
                labels.GetValueOrDefault(GatewayLabels.Port),
                labels.GetValueOrDefault(GatewayLabels.Protocol),
                IsTrue(labels, GatewayLabels.StripPath),
                IsTrue(labels, GatewayLabels.Sticky),
                labels.GetValueOrDefault(GatewayLabels.Certificate)
            )
            {
                RedirectedHosts = string.Join(',', SplitHosts(labels, GatewayLabels.RedirectFrom)),
                Timeout = TimeoutLabel.Get(labels),
                MaxBody = TypedLabel.ParseSize(labels.GetValueOrDefault(GatewayLabels.MaxBody)),
            };
        }

        return published is not null;
    }

    /// <summary>Gets the gateway labels without validating them.</summary>
    public static IEnumerable<KeyValuePair<string, string>> GetLabels(Annotations? annotations) =>
        annotations?.Labels.Where(static l => l.Key.StartsWith(GatewayLabels.Prefix, StringComparison.Ordinal)) ?? [];

    /// <summary>Reads the services that have valid gateway labels.</summary>
    /// <returns>The services, oldest first.</returns>
    public static IEnumerable<PublishedService> ReadAll(IEnumerable<Service> services) =>
        services
            .Where(static s => GetLabels(s.Spec?.Annotations).Any())
            .OrderBy(static s => s.Meta?.CreatedAt.ToTime())
            .ThenBy(static s => s.Id, StringComparer.Ordinal)
            .Select(static s => TryRead(s, out PublishedService? published, out _) ? published : null)
            .OfType<PublishedService>();

    private static string? FindError(MapField<string, string> labels)
    {
        foreach ((string name, string value) in labels.OrderBy(static l => l.Key, StringComparer.Ordinal))
        {
            if (!name.StartsWith(GatewayLabels.Prefix, StringComparison.Ordinal))
            {
                continue;
            }

            string? rule = name switch
            {
                GatewayLabels.Host => FindInvalidHost(SplitHosts(labels, name)),
                GatewayLabels.RedirectFrom => FindInvalidRedirect(labels),
                GatewayLabels.Timeout => TimeoutLabel.Get(labels) is null ? $"use {TimeoutLabel.Expected}" : null,
                GatewayLabels.MaxBody => TypedLabel.ParseSize(value) is null ? "use a size, for example 10MiB" : null,
                GatewayLabels.Path => IsPath(value) ? null : "use a path prefix, for example /api",
                GatewayLabels.Port => IsPort(value) ? null : "use a port name, or a port number from 1 to 65535",
                GatewayLabels.Protocol => _protocols.Contains(value) ? null : $"use {string.Join(", ", _protocols)}",
                GatewayLabels.StripPath or GatewayLabels.Sticky or GatewayLabels.OpenPort => bool.TryParse(value, out _)
                    ? null
                    : "use true or false",
                GatewayLabels.Certificate => value.Length > 0 ? null : $"use the name of a secret, or {GatewayLabels.NoCertificate}",
                _ => $"there is no such label. The supported labels are: {string.Join(", ", All)}",
            };
            if (rule is not null)
            {
                return $"invalid value \"{value}\" for label {name}: {rule}";
            }
        }

        return labels.ContainsKey(GatewayLabels.Host) || labels.ContainsKey(GatewayLabels.Path)
            ? null
            : $"it has gateway labels, but neither {GatewayLabels.Host} nor {GatewayLabels.Path}";
    }

    private static string[] All =>
        [
            GatewayLabels.Host,
            GatewayLabels.Path,
            GatewayLabels.Port,
            GatewayLabels.Protocol,
            GatewayLabels.StripPath,
            GatewayLabels.Sticky,
            GatewayLabels.Certificate,
            GatewayLabels.RedirectFrom,
            GatewayLabels.Timeout,
            GatewayLabels.MaxBody,
            GatewayLabels.OpenPort,
        ];

    private static bool IsTrue(MapField<string, string> labels, string name) =>
        bool.TryParse(labels.GetValueOrDefault(name), out bool isTrue) && isTrue;

    private static string? FindInvalidHost(string[] hosts)
    {
        if (Array.Find(hosts, static h => !IsHost(h)) is not { } wrong)
        {
            return null;
        }

        string advice = Ascii.IsValid(wrong) ? "Separate multiple names with commas" : "Write it in Punycode";
        return $"'{wrong}' is not a valid host name. {advice}";
    }

    private static string? FindInvalidRedirect(MapField<string, string> labels)
    {
        string[] hosts = SplitHosts(labels, GatewayLabels.Host);
        string[] redirected = SplitHosts(labels, GatewayLabels.RedirectFrom);
        if (hosts.Length == 0 || hosts[0].StartsWith('*'))
        {
            return $"redirects go to the first name in {GatewayLabels.Host}. Set it to a name without *";
        }

        if (Array.Find(redirected, h => h.StartsWith('*') || hosts.Contains(h)) is { } wrong)
        {
            return $"'{wrong}' cannot be redirected. Use names without * that are not in {GatewayLabels.Host}";
        }

        return FindInvalidHost(redirected);
    }

    private static string[] SplitHosts(MapField<string, string> labels, string label) =>
        [.. labels.GetValueOrDefault(label)?.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries).Select(ToAscii) ?? []];

    private static string RemoveEmptySegments(string path) =>
        string.Concat(path.Split('/', StringSplitOptions.RemoveEmptyEntries).Select(static segment => "/" + segment));

    // Canonicalizes a name to Punycode without a trailing dot, as used in DNS and certificates.
    private static string ToAscii(string name)
    {
        string host = name.TrimEnd('.');
        try
        {
            return Ascii.IsValid(host) || !host.All(IsNormalized) ? host : new IdnMapping().GetAscii(host);
        }
        catch (ArgumentException)
        {
            return host;
        }
    }

    // With invariant globalization, .NET does not normalize host names, so accept only letters whose lowercase form IDNA leaves unchanged.
    private static bool IsNormalized(char c) =>
        char.IsAscii(c)
        || (
            char.IsLetter(c)
            && (int)c
                is (>= 0xdf and <= 0x17e and not (0x130 or 0x133 or 0x140 or 0x149))
                    or 0x219
                    or 0x21b // Latin
                    or (>= 0x3ac and <= 0x3ce)
                    or (>= 0x430 and <= 0x45f)
                    or 0x491 // Greek, Cyrillic
                    or (>= 0x5d0 and <= 0x5ea)
                    or (>= 0x621 and <= 0x63a)
                    or (>= 0x641 and <= 0x64a) // Hebrew, Arabic
                    or (>= 0x3041 and <= 0x3096)
                    or (>= 0x30a1 and <= 0x30fc)
                    or (>= 0x4e00 and <= 0x9fff)
                    or (>= 0xac00 and <= 0xd7a3)
        ); // East Asia

    private static bool IsHost(string host) =>
        Ascii.IsValid(host)
        && Uri.CheckHostName(host.StartsWith(Wildcard, StringComparison.Ordinal) ? host[Wildcard.Length..] : host)
            != UriHostNameType.Unknown;

    private static bool IsPort(string port) => !port.TrimStart('-').All(char.IsAsciiDigit) || TypedLabel.ParseNumber(port, 0, 65535) > 0;

    private static bool IsPath(string path) => path.StartsWith('/') && !path.AsSpan().ContainsAny("?#*{} ;%\\");
}
