// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Details;

/// <summary>Compares the settings of services. Pure.</summary>
internal static class SettingChanges
{
    private const string Environment = ".env";

    /// <summary>Gets the differences between two specs.</summary>
    public static IReadOnlyList<SettingChange> Between(ServiceSpec before, ServiceSpec after) =>
        [.. SpecDifference.Between(before, after).Select(static c => new SettingChange(c.Path, c.Before, c.After))];

    /// <summary>Gets all settings of a service that are not empty. Passwords for registries are never included.</summary>
    /// <param name="showsValues">True to show the values of environment variables.</param>
    public static IReadOnlyList<Setting> Read(ServiceSpec spec, bool showsValues)
    {
        IReadOnlyList<SettingChange> all = Between(new ServiceSpec(), ServiceRevisions.Redact(spec)!);
        return [.. (showsValues ? all : WithoutValues(all)).Select(static s => new Setting(s.Name, s.After ?? ""))];
    }

    /// <summary>Removes the values of environment variables, because they often contain passwords.</summary>
    /// <returns>The differences with the names of the variables.</returns>
    public static IReadOnlyList<SettingChange> WithoutValues(IReadOnlyList<SettingChange> changes) =>
        [
            .. changes.Select(static c =>
                c.Name.EndsWith(Environment, StringComparison.Ordinal) ? c with { Before = NameOf(c.Before), After = NameOf(c.After) } : c
            ),
        ];

    private static string? NameOf(string? variable) => variable?.Split('=')[0];
}
