// SPDX-License-Identifier: Apache-2.0
using Swarm.Samples.RaftTool;

return App.Run(Console.Out, Console.Error, TimeProvider.System, args);
