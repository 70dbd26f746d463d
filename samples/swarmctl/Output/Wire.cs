// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Samples.Swarmctl;

/// <summary>Formats enum values using their API names.</summary>
internal static class Wire
{
    /// <summary>Gets the API name of a value.</summary>
    /// <typeparam name="T">The enum type.</typeparam>
    /// <returns>The name in upper snake case, such as ROLLBACK_STARTED.</returns>
    public static string Name<T>(T value)
        where T : struct, Enum => Name((Enum)value);

    /// <summary>Gets the API name of a value whose type is known only at run time.</summary>
    /// <returns>The name in upper snake case, such as ROLLBACK_STARTED.</returns>
    public static string Name(Enum value)
    {
        var name = new StringBuilder();
        foreach (char c in value.ToString())
        {
            if (char.IsAsciiLetterUpper(c) && name.Length > 0)
            {
                name.Append('_');
            }

            name.Append(char.ToUpperInvariant(c));
        }

        return name.ToString();
    }
}
