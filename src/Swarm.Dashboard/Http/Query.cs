// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Swarm.Core;

namespace Swarm.Dashboard.Http;

/// <summary>Reads query string parameters.</summary>
internal static class Query
{
    /// <returns>The value, or an empty string if it is missing.</returns>
    public static string GetText(this HttpContext http, string name) => http.Request.Query[name].ToString();

    /// <exception cref="SwarmException">The value is not a number or is out of range.</exception>
    public static long GetNumber(this HttpContext http, string name, long usual = 0, long max = long.MaxValue)
    {
        if (http.GetText(name) is not { Length: > 0 } text)
        {
            return usual;
        }

        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number <= max
            ? number
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{name}' must be a number from 0 to {max}");
    }
}
