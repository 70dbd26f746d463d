// SPDX-License-Identifier: Apache-2.0
using Swarm.Samples.Net;

return await App.RunAsync(Console.Out, Console.Error, args);
