// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Details;

/// <summary>Compares service specs.</summary>
internal static class SettingChanges
{
    private const string Environment = ".env";

    /// <summary>Gets the differences between two specs.</summary>
    public static IReadOnlyList<SettingChange> Between(ServiceSpec before, ServiceSpec after) =>
        [.. SpecDifference.Between(before, after).Select(static c => new SettingChange(c.Path, c.Before, c.After))];

    /// <summary>Lists a service's non-empty settings, excluding registry credentials.</summary>
    /// <param name="showsValues">True to show the values of environment variables.</param>
    public static IReadOnlyList<Setting> Read(ServiceSpec spec, bool showsValues)
    {
        IReadOnlyList<SettingChange> all = Between(new ServiceSpec(), ServiceRevisions.Redact(spec)!);
        return [.. (showsValues ? all : WithoutValues(all)).Select(static s => new Setting(s.Name, s.After ?? ""))];
    }

    /// <summary>Strips environment variable values, which often contain passwords.</summary>
    /// <returns>The changes, with variables reduced to their names.</returns>
    public static IReadOnlyList<SettingChange> WithoutValues(IReadOnlyList<SettingChange> changes) =>
        [
            .. changes.Select(static c =>
                c.Name.EndsWith(Environment, StringComparison.Ordinal) ? c with { Before = NameOf(c.Before), After = NameOf(c.After) } : c
            ),
        ];

    private static string? NameOf(string? variable) => variable?.Split('=')[0];
}
