// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Details;

/// <summary>Compares service specs.</summary>
internal static class SettingChanges
{
    /// <summary>Gets the differences between two specs.</summary>
    /// <param name="showsValues">True to show <see cref="HiddenValues"/>.</param>
    public static IReadOnlyList<SettingChange> Between(ServiceSpec before, ServiceSpec after, bool showsValues = true)
    {
        IEnumerable<SettingChange> changes = SpecDifference
            .Between(before, after)
            .Select(static c => new SettingChange(c.Path, c.Before, c.After));
        if (showsValues)
        {
            return [.. changes];
        }

        // Comparing the redacted specs instead would lose the fact that a hidden value has changed.
        ServiceSpec visibleBefore = HiddenValues.Remove(before)!;
        ServiceSpec visibleAfter = HiddenValues.Remove(after)!;
        HashSet<(string Name, string? Value)> hidden =
        [
            .. SpecDifference
                .Between(before, visibleBefore)
                .Concat(SpecDifference.Between(after, visibleAfter))
                .Select(static c => (c.Path, c.Before)),
        ];
        return [.. changes.Select(c => c with { Before = Show(c.Name, c.Before), After = Show(c.Name, c.After) })];

        string? Show(string name, string? value)
        {
            if (value is null || !hidden.Contains((name, value)))
            {
                return value;
            }

            return name.EndsWith(".env", StringComparison.Ordinal) ? value.Split('=')[0] : HiddenValues.Placeholder;
        }
    }

    /// <summary>Lists a service's non-empty settings, excluding registry credentials.</summary>
    /// <param name="showsValues">True to show <see cref="HiddenValues"/>.</param>
    public static IReadOnlyList<Setting> Read(ServiceSpec spec, bool showsValues) =>
        [.. Between(new ServiceSpec(), ServiceRevisions.Redact(spec)!, showsValues).Select(static s => new Setting(s.Name, s.After ?? ""))];
}
