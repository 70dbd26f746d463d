// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Manager;

/// <summary>Checks option values. Each error message contains the value and the allowed range.</summary>
internal static class OptionCheck
{
    public static void AtLeast(long value, long min, string name)
    {
        if (value < min)
        {
            throw new ArgumentException(
                string.Create(CultureInfo.InvariantCulture, $"{name} must be at least {min}, but it is {value}."),
                name
            );
        }
    }

    public static void Range(double value, double min, double max, string name)
    {
        if (!(value >= min && value <= max))
        {
            throw new ArgumentException(
                string.Create(CultureInfo.InvariantCulture, $"{name} must be between {min} and {max}, but it is {value}."),
                name
            );
        }
    }

    public static void Positive(TimeSpan value, string name)
    {
        if (value <= TimeSpan.Zero)
        {
            throw new ArgumentException($"{name} must be greater than zero, but it is {value}.", name);
        }
    }

    public static void NotNegative(TimeSpan value, string name)
    {
        if (value < TimeSpan.Zero)
        {
            throw new ArgumentException($"{name} must not be negative, but it is {value}.", name);
        }
    }
}
