// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Globalization;
using System.Net;
using System.Reflection;
using System.Text;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking.Tests.Mapping;

/// <summary>Formats every value of a desired state as text, so that tests can compare it and show a diff.</summary>
internal static class DesiredText
{
    public static string Of(HostNetworks desired)
    {
        var text = new StringBuilder();
        Write(text, desired, 0);
        return text.ToString();
    }

    private static void Write(StringBuilder text, object? value, int depth)
    {
        switch (value)
        {
            case null or string or IPAddress or IPNetwork or IPEndPoint:
                text.Append(CultureInfo.InvariantCulture, $"{value}\n");
                break;
            case IEnumerable list:
                text.Append('\n');
                foreach (object item in list)
                {
                    text.Append(' ', depth).Append("- ");
                    Write(text, item, depth + 2);
                }

                break;
            case var item when item.GetType().Namespace?.StartsWith("Swarm.", StringComparison.Ordinal) == true && !item.GetType().IsEnum:
                text.Append('\n');
                foreach (
                    PropertyInfo property in item.GetType()
                        .GetProperties(BindingFlags.Public | BindingFlags.Instance)
                        .OrderBy(static p => p.Name, StringComparer.Ordinal)
                )
                {
                    text.Append(' ', depth).Append(property.Name).Append(": ");
                    Write(text, property.GetValue(item), depth + 2);
                }

                break;
            default:
                text.Append(CultureInfo.InvariantCulture, $"{value}\n");
                break;
        }
    }
}
